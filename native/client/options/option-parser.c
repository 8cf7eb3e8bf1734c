#include "option-parser.h"

#include <getopt.h>
#include <string.h>

#include "hints.h"
#include "options.h"

enum {
	/* getopt_long(3) returns the letter of a short option, and this plus the ID of a long one. */
	FIRST_LONG = 256,
	/* "+:", each letter with a colon, and the terminator. */
	LETTERS_MAX = 2 + 2 * OPTION_COUNT + 1,
};

static void describe_options(char letters[LETTERS_MAX], struct option names[OPTION_COUNT + 1])
{
	char *next = stpcpy(letters, "+:");
	for (int id = 0; id < OPTION_COUNT; id += 1) {
		const struct option_spec *spec = &option_table[id];
		names[id] = (struct option){spec->name + 2, spec->has_arg, NULL, FIRST_LONG + id};
		if (spec->letter == 0)
			continue;
		*next++ = spec->letter;
		if (spec->has_arg == required_argument)
			*next++ = ':';
	}
}

/* getopt_long(3) would accept an abbreviation, which the next new option could make ambiguous. */
static void expect_full_name(const char *word)
{
	if (word == NULL || strncmp(word, "--", 2) != 0 || word[2] == '\0')
		return;
	size_t length = strcspn(word, "=");
	for (int id = 0; id < OPTION_COUNT; id += 1) {
		const char *name = option_table[id].name;
		if (strncmp(word, name, length) == 0 && name[length] == '\0')
			return;
	}
	refuse_unknown_option(word, length);
}

/* Returns the option for a code of getopt_long(3), or -1. */
static int find_option(int code)
{
	if (code >= FIRST_LONG)
		return code - FIRST_LONG;
	for (int id = 0; id < OPTION_COUNT; id += 1)
		if (code != 0 && option_table[id].letter == code)
			return id;
	return -1;
}

/* `result` is the error that getopt_long(3) has returned. */
static _Noreturn void refuse_option(int result)
{
	int id = find_option(optopt);
	if (id < 0)
		refuse("unknown option -%c; see dsh --help", optopt);
	const struct option_spec *spec = &option_table[id];
	if (result == ':')
		refuse("option %s needs a value: %s %s", spec->name, spec->name, spec->placeholder);
	refuse("option %s takes no value; see dsh --help", spec->name);
}

char **parse_options(int count, char *words[], void (*set)(enum option_id id, char *value))
{
	char letters[LETTERS_MAX] = "";
	struct option names[OPTION_COUNT + 1] = {0};
	describe_options(letters, names);
	for (;;) {
		expect_full_name(words[optind]);
		optarg = NULL;
		int result = getopt_long(count, words, letters, names, NULL);
		if (result == -1)
			return words + optind;
		int id = find_option(result);
		if (id < 0)
			refuse_option(result);
		set((enum option_id)id, optarg);
	}
}
