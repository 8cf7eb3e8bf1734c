#include "simple-command.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "program.h"

static const char blanks[] = " \t";
static const char continuation[] = "\\\n";
static const char shell_syntax[] = "\n!\"#$&()*;<>?[]^`{|}~";

static const char *skip_blanks(const char *at)
{
	at += strspn(at, blanks);
	while (strncmp(at, continuation, 2) == 0)
		at += 2 + strspn(at + 2, blanks);
	return at;
}

/* Copies a word without its quotes. Returns what follows it, or NULL if only a shell can read it. */
static const char *read_word(const char *at, char *word)
{
	bool is_quoted = false;
	for (; *at != '\0' && (is_quoted || strchr(blanks, *at) == NULL); at += 1) {
		if (*at == '\'')
			is_quoted = !is_quoted;
		else if (is_quoted)
			*word++ = *at;
		else if (strchr(shell_syntax, *at) != NULL)
			return NULL;
		else if (*at != '\\')
			*word++ = *at;
		else if (at[1] != '\0' && *++at != '\n')
			*word++ = *at;
	}
	*word = '\0';
	return is_quoted ? NULL : at;
}

/* make leaves assignments and some commands to the shell. Of these, only `test` differs from its program. */
static bool is_call(const char *name)
{
	return strchr(name, '=') == NULL && strcmp(name, "test") != 0 && is_program(name);
}

char **split_plain_line(const char *line)
{
	char **words = allocate(strlen(line) / 2 + 2, sizeof(char *));
	char *text = allocate(strlen(line) + 1, 1), *word = text;
	size_t count = 0;
	while (line != NULL && *(line = skip_blanks(line)) != '\0') {
		words[count++] = word;
		line = read_word(line, word);
		word += strlen(word) + 1;
	}
	if (line != NULL && count > 0 && is_call(words[0]))
		return words;
	free(text);
	free(words);
	return NULL;
}
