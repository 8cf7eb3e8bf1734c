/* Hashes commands. For a signature, splits the command into words and hashes the parts that similar commands share. */
#include "signature.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "buffer.h"

enum {
	/* How much of a short option is hashed: `-D` of -DNAME, `-W` of -Wall. */
	SHORT_OPTION_PREFIX_BYTES = 2,
	TOKENS_MAX = 64,
};

static const char delimiters[] = " \t\n;|&(){}<>'\"`=,:";
static const char command_separators[] = "\n;|&({`";

static uint64_t hash(const char *bytes, size_t length)
{
	/* FNV-1a */
	uint64_t value = 0xcbf29ce484222325;
	for (size_t i = 0; i < length; i += 1)
		value = (value ^ (uint8_t)bytes[i]) * 0x100000001b3;
	return value;
}

static const char *find_last(const char *word, size_t length, char character)
{
	for (const char *at = word + length; at > word; at -= 1)
		if (at[-1] == character)
			return at - 1;
	return NULL;
}

/*
 * Hashes the part of a shell word that similar commands share: an option, a program name or a file extension.
 * Returns 0 if there is none.
 */
static uint64_t hash_token(const char *word, size_t length, bool is_program)
{
	if (word[0] == '-')
		return hash(word, word[1] == '-' || length < SHORT_OPTION_PREFIX_BYTES
		                          ? length
		                          : SHORT_OPTION_PREFIX_BYTES);
	const char *slash = find_last(word, length, '/');
	const char *name = slash == NULL ? word : slash + 1;
	size_t name_length = length - (size_t)(name - word);
	const char *dot = find_last(name, name_length, '.');
	if (is_program)
		return hash(name, name_length);
	return dot == NULL ? 0 : hash(dot, name_length - (size_t)(dot - name));
}

uint64_t recipe_signature(const char *command)
{
	uint64_t token_hashes[TOKENS_MAX], signature = 1;
	size_t count = 0;
	bool is_program = true;
	while (*command != '\0') {
		size_t length = strcspn(command, delimiters);
		uint64_t token_hash = length == 0 ? 0 : hash_token(command, length, is_program);
		size_t i = 0;
		while (i < count && token_hashes[i] != token_hash)
			i += 1;
		if (token_hash != 0 && i == count && count < TOKENS_MAX) {
			token_hashes[count++] = token_hash;
			/* Use a sum, because the order of options and files matters little. */
			signature += token_hash;
		}
		command += length;
		is_program = is_program && length == 0;
		if (*command == '\0')
			break;
		is_program = is_program || strchr(command_separators, *command) != NULL;
		command += 1;
	}
	return signature;
}

uint64_t compiler_signature(char *const argv[])
{
	struct buffer command = {0};
	for (; *argv != NULL; argv += 1) {
		buffer_append(&command, *argv, strlen(*argv));
		buffer_append(&command, argv[1] != NULL ? " " : "", 1);
	}
	uint64_t signature = recipe_signature((const char *)buffer_front(&command));
	buffer_free(&command);
	return ~signature;
}

uint64_t hash_command(char *const argv[], const char *directory)
{
	uint64_t value = hash(directory, strlen(directory));
	for (; *argv != NULL; argv += 1) {
		uint64_t pair[] = {value, hash(*argv, strlen(*argv))};
		value = hash((const char *)pair, sizeof pair);
	}
	return value;
}

bool recipe_mentions_make(const char *command)
{
	for (const char *at = strstr(command, "make"); at != NULL; at = strstr(at + 1, "make"))
		if (at[4] == '\0' || strchr(delimiters, at[4]) != NULL)
			return true;
	return false;
}
