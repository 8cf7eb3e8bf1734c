/*
 * Splits a recipe command into words, whether it is a program with arguments or a shell with a script. This is
 * not a shell parser: it looks inside quotes, so it may see programs where there are none. Its results only
 * choose where a command runs.
 */
#ifndef DSH_COMMAND_WORDS_H
#define DSH_COMMAND_WORDS_H

#include <stdbool.h>
#include <stddef.h>

/* A part of a string. */
struct word {
	const char *text;
	size_t length;
};

/* An iterator over the words of a command. Initialize only `argv`. */
struct command_words {
	char *const *argv;
	/* The current word, and the first word of its simple command that is no keyword or assignment. */
	struct word word, program;
	/* True if the word follows `>`. */
	bool is_redirected;
	/* True if the word may name a program: it is `program`, or follows a launcher or an assignment. */
	bool may_be_program;

	size_t index;
	const char *next;
	bool has_prefix;
};

/* Advances to the next word. Returns false at the end. */
bool next_word(struct command_words *words);
/* Returns whether a word is in a list that is separated by spaces. */
bool is_word_in(struct word word, const char *list);
/* Returns the part after the last slash. */
struct word word_basename(struct word word);
/* Returns a file name's extension, including the dot, or an empty word. */
struct word word_extension(struct word word);
/* Returns whether a word names a C or C++ source file. */
bool is_source_file(struct word word);
/* Returns the end of a word, from `start` on. */
struct word suffix_from(struct word word, const char *start);

#endif
