/* Hashes commands. For a signature, splits the command into words and hashes the parts that similar commands share. */
#include "signature.h"

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "command-words.h"

enum {
	/* How much of a short option is hashed: `-D` of -DNAME, `-W` of -Wall. */
	SHORT_OPTION_PREFIX_BYTES = 2,
	TOKENS_MAX = 64,
};

static uint64_t hash(const char *bytes, size_t length)
{
	/* FNV-1a */
	uint64_t value = 0xcbf29ce484222325;
	for (size_t i = 0; i < length; i += 1)
		value = (value ^ (uint8_t)bytes[i]) * 0x100000001b3;
	return value;
}

/*
 * Hashes the part of a shell word that similar commands share: an option, a program name or a file extension.
 * Returns 0 if there is none.
 */
static uint64_t hash_token(struct word word, bool is_program)
{
	if (word.text[0] == '-') {
		size_t length = word.text[1] == '-' ? strcspn(word.text, "= ") : SHORT_OPTION_PREFIX_BYTES;
		return hash(word.text, length < word.length ? length : word.length);
	}
	struct word token = is_program ? word_basename(word) : word_extension(word);
	bool is_serial_number =
		!is_program && token.length > 1 && token.text[1] >= '0' && token.text[1] <= '9';
	return token.length == 0 || is_serial_number ? 0 : hash(token.text, token.length);
}

uint64_t recipe_signature(char *const argv[])
{
	uint64_t token_hashes[TOKENS_MAX], signature = 1;
	size_t count = 0;
	for (struct command_words words = {.argv = argv}; count < TOKENS_MAX && next_word(&words);) {
		uint64_t token_hash = hash_token(words.word, words.word.text == words.program.text);
		size_t i = 0;
		while (i < count && token_hashes[i] != token_hash)
			i += 1;
		if (i == count) {
			token_hashes[count++] = token_hash;
			/* Use a sum, because the order of options and files matters little. */
			signature += token_hash;
		}
	}
	return signature;
}

uint64_t hash_command(char *const argv[], const char *directory)
{
	uint64_t value = hash_text(directory);
	for (; *argv != NULL; argv += 1) {
		uint64_t pair[] = {value, hash_text(*argv)};
		value = hash((const char *)pair, sizeof pair);
	}
	return value;
}

uint64_t hash_text(const char *text)
{
	return hash(text, strlen(text));
}
