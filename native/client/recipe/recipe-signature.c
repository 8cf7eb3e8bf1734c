#include "recipe-signature.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

enum {
	/* What is hashed of an option: `-D` of -DNAME, `-W` of -Wall. */
	OPTION_BYTES = 2,
	TOKENS_MAX = 64,
};

static const char word_ends[] = " \t\n;|&(){}<>'\"`=,:";
static const char command_starts[] = "\n;|&({`";

static uint64_t hash(const char *bytes, size_t length)
{
	/* FNV-1a */
	uint64_t value = 0xcbf29ce484222325;
	for (size_t i = 0; i < length; i += 1)
		value = (value ^ (uint8_t)bytes[i]) * 0x100000001b3;
	return value;
}

static const char *last_in(const char *word, size_t length, char wanted)
{
	for (const char *at = word + length; at > word; at -= 1)
		if (at[-1] == wanted)
			return at - 1;
	return NULL;
}

/* The part of a word that lines of one kind have in common, as a hash; 0: none. */
static uint64_t token_of(const char *word, size_t length, bool is_command)
{
	if (word[0] == '-')
		return hash(word, word[1] == '-' || length < OPTION_BYTES ? length : OPTION_BYTES);
	const char *slash = last_in(word, length, '/');
	const char *name = slash == NULL ? word : slash + 1;
	size_t name_length = length - (size_t)(name - word);
	const char *dot = last_in(name, name_length, '.');
	if (is_command)
		return hash(name, name_length);
	return dot == NULL ? 0 : hash(dot, name_length - (size_t)(dot - name));
}

uint64_t line_kind(const char *line)
{
	uint64_t tokens[TOKENS_MAX], kind = 1;
	size_t count = 0;
	bool is_command = true;
	while (*line != '\0') {
		size_t length = strcspn(line, word_ends);
		uint64_t token = length == 0 ? 0 : token_of(line, length, is_command);
		size_t i = 0;
		while (i < count && tokens[i] != token)
			i += 1;
		if (token != 0 && i == count && count < TOKENS_MAX) {
			tokens[count++] = token;
			/* A sum, because the order of options and files says little. */
			kind += token;
		}
		line += length;
		is_command = is_command && length == 0;
		if (*line == '\0')
			break;
		is_command = is_command || strchr(command_starts, *line) != NULL;
		line += 1;
	}
	return kind;
}

bool line_calls_make(const char *line)
{
	for (const char *at = strstr(line, "make"); at != NULL; at = strstr(at + 1, "make"))
		if (at[4] == '\0' || strchr(word_ends, at[4]) != NULL)
			return true;
	return false;
}
