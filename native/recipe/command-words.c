/* Iterates over the words of a recipe command without allocating memory. */
#include "command-words.h"

#include <string.h>

#include "programs.h"

static const char delimiters[] = " \t\n;|&(){}<>'\"`\\";
static const char command_separators[] = "\n;|&({`";
static const char keywords[] = "! if then elif else while until do exec eval command";

static void start_command(struct command_words *words)
{
	words->program = (struct word){"", 0};
	words->has_prefix = false;
}

/*
 * Returns whether the current argument is a shell script. Build tools pass one last, after options such as
 * `-c` or `-eu -o pipefail -c`.
 */
static bool is_at_script(const struct command_words *words)
{
	return words->argv[words->index + 1] == NULL && words->argv[words->index - 1][0] == '-' &&
	       (words->has_prefix || strchr(words->next, ' ') != NULL);
}

static bool skip_delimiters(struct command_words *words)
{
	words->is_redirected = false;
	for (;;) {
		if (words->next == NULL || *words->next == '\0') {
			if ((words->next = words->argv[words->index]) == NULL)
				return false;
			if (words->index == 0 || is_at_script(words))
				start_command(words);
			words->index += 1;
			continue;
		}
		char character = *words->next;
		if (strchr(delimiters, character) == NULL)
			return true;
		words->is_redirected |= character == '>';
		if (!words->is_redirected && strchr(command_separators, character) != NULL)
			start_command(words);
		words->next += character == '\\' && words->next[1] == '\n' ? 2 : 1;
	}
}

bool next_word(struct command_words *words)
{
	if (!skip_delimiters(words))
		return false;
	struct word word = words->word = (struct word){words->next, strcspn(words->next, delimiters)};
	words->next += word.length;
	bool is_assignment = memchr(word.text, '=', word.length) != NULL;
	bool is_name = !is_assignment && !words->is_redirected && word.text[0] != '-';
	words->may_be_program = is_name && (words->program.length == 0 || words->has_prefix);
	if (words->program.length > 0)
		return true;
	/* The value of an assignment may consist of several words, so any later word may be the program. */
	words->has_prefix |= is_assignment;
	if (is_name && !is_word_in(word, keywords)) {
		enum program_kind kind = classify_program_name(word.text, word.length);
		words->program = word;
		words->has_prefix |= kind == PROGRAM_LAUNCHER || kind == PROGRAM_ISOLATOR;
	}
	return true;
}

bool is_word_in(struct word word, const char *list)
{
	while (*list != '\0') {
		size_t length = (size_t)(strchrnul(list, ' ') - list);
		if (length == word.length && memcmp(list, word.text, length) == 0)
			return true;
		list += length + (list[length] == ' ');
	}
	return false;
}

struct word suffix_from(struct word word, const char *start)
{
	return (struct word){start, word.length - (size_t)(start - word.text)};
}

struct word word_basename(struct word word)
{
	const char *slash = memrchr(word.text, '/', word.length);
	return slash == NULL ? word : suffix_from(word, slash + 1);
}

struct word word_extension(struct word word)
{
	struct word name = word_basename(word);
	const char *dot = memrchr(name.text, '.', name.length);
	return suffix_from(name, dot == NULL ? name.text + name.length : dot);
}

bool is_source_file(struct word word)
{
	return is_word_in(word_extension(word), ".c .cc .cpp .cxx .C");
}
