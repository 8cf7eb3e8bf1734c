/* Drives getopt_long(3) from the option table, and reports its errors. */
#include "option-parser.h"

#include <getopt.h>
#include <string.h>

#include "help.h"
#include "hints.h"
#include "option-values.h"

enum {
	/*
	 * The first code of the long options. getopt_long(3) returns the letter of a short option, or this
	 * value plus the ID of a long one.
	 */
	LONG_OPTION_CODE_BASE = 256,
	/* The size of getopt's option string: "+:", each letter with a colon, and the NUL. */
	SHORT_OPTIONS_BYTES = 2 + 2 * OPTION_COUNT + 1,
};

static void build_getopt_tables(char short_options[SHORT_OPTIONS_BYTES],
                                struct option long_options[OPTION_COUNT + 1])
{
	char *next = stpcpy(short_options, "+:");
	for (int id = 0; id < OPTION_COUNT; id += 1) {
		const struct option_spec *spec = &option_table[id];
		long_options[id] =
			(struct option){spec->name + 2, spec->has_arg, NULL, LONG_OPTION_CODE_BASE + id};
		if (spec->letter == 0)
			continue;
		*next++ = spec->letter;
		if (spec->has_arg == required_argument)
			*next++ = ':';
	}
}

/* Rejects abbreviations. getopt_long(3) accepts them, but any new option could make one ambiguous. */
static void require_full_name(const char *argument)
{
	if (argument == NULL || strncmp(argument, "--", 2) != 0 || argument[2] == '\0')
		return;
	size_t length = strcspn(argument, "=");
	for (int id = 0; id < OPTION_COUNT; id += 1) {
		const char *name = option_table[id].name;
		if (strncmp(argument, name, length) == 0 && name[length] == '\0')
			return;
	}
	const char *hint = find_hint("unknown-option", (char *[]){(char *)argument, NULL});
	usage_error("unknown option %.*s%s", (int)length, argument, hint != NULL ? hint : "; see dsh --help");
}

/* Returns the option ID for a result of getopt_long(3), or -1. */
static int find_option(int code)
{
	if (code >= LONG_OPTION_CODE_BASE)
		return code - LONG_OPTION_CODE_BASE;
	for (int id = 0; id < OPTION_COUNT; id += 1)
		if (code != 0 && option_table[id].letter == code)
			return id;
	return -1;
}

/* Exits with a usage error for `result`, the error code of getopt_long(3). */
static _Noreturn void reject_option(int result)
{
	int id = find_option(optopt);
	if (id < 0)
		usage_error("unknown option -%c; see dsh --help", optopt);
	const struct option_spec *spec = &option_table[id];
	if (result == ':')
		usage_error("option %s needs a value: %s %s", spec->name, spec->name, spec->placeholder);
	usage_error("option %s takes no value; see dsh --help", spec->name);
}

char **parse_options(int argc, char *argv[], void (*set_option)(enum option_id id, char *value))
{
	char short_options[SHORT_OPTIONS_BYTES] = "";
	struct option long_options[OPTION_COUNT + 1] = {0};
	build_getopt_tables(short_options, long_options);
	for (;;) {
		require_full_name(argv[optind]);
		optarg = NULL;
		int result = getopt_long(argc, argv, short_options, long_options, NULL);
		if (result == -1)
			return argv + optind;
		if (result == option_table[OPTION_HELP].letter)
			print_short_help();
		int id = find_option(result);
		if (id < 0)
			reject_option(result);
		set_option((enum option_id)id, optarg);
	}
}
