/*
 * Encodes the build context as one line per member, with hexadecimal numbers. It edits `environ` directly, because
 * bash replaces getenv(3) and its relatives with functions that do not work before its main function.
 */
#include "build-context.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "command-words.h"
#include "environment.h"
#include "programs.h"

enum { MEMBER_COUNT = 9, ADDED_VARIABLES_MAX = 2 };

/* Returns the index of a variable, or that of the final NULL. */
static size_t find_index(char *const environment[], const char *prefix)
{
	size_t index = 0, length = strlen(prefix);
	while (environment[index] != NULL && strncmp(environment[index], prefix, length) != 0)
		index += 1;
	return index;
}

const char *find_variable(char *const environment[], const char *prefix)
{
	const char *entry = environment == NULL ? NULL : environment[find_index(environment, prefix)];
	return entry == NULL ? NULL : entry + strlen(prefix);
}

static void remove_entry(char **entry)
{
	memmove(entry, entry + 1, count_strings(entry) * sizeof *entry);
}

/* Parses a hexadecimal number without strtoull(3), whose symbol depends on the version of glibc. */
static uint64_t parse_hex(const char *text)
{
	uint64_t value = 0;
	for (; *text != '\0'; text += 1)
		value = value << 4 | (uint64_t)(*text <= '9' ? *text - '0' : *text - 'a' + 10);
	return value;
}

static void remove_from_preload(const char *hook_path)
{
	char **entry = environ + find_index(environ, PRELOAD_PREFIX);
	if (*entry == NULL)
		return;
	char *colon = strrchr(*entry, ':');
	if (colon != NULL && strcmp(colon + 1, hook_path) == 0)
		*colon = '\0';
	else if (strcmp(*entry + strlen(PRELOAD_PREFIX), hook_path) == 0)
		remove_entry(entry);
}

bool take_build_context(struct build_context *context)
{
	/* The members point into a copy, because a program that sets its title overwrites its environment. */
	static char text[8192];
	char *members[MEMBER_COUNT], *rest = text;
	const char *value = find_variable(environ, CONTEXT_PREFIX);
	if (value == NULL || strlen(value) >= sizeof text)
		return false;
	memcpy(text, value, strlen(value) + 1);
	for (size_t i = 0; i < MEMBER_COUNT; i += 1)
		if ((members[i] = strsep(&rest, "\n")) == NULL)
			return false;
	*context = (struct build_context){
		.project = parse_hex(members[0]),
		.enclosing_recipe = parse_hex(members[1]),
		.is_traced = parse_hex(members[2]) != 0,
		.client_path = members[3],
		.hook_path = members[4],
		.history_path = members[5],
		.log_path = members[6],
		.ninja_stderr = (int)parse_hex(members[7]),
		.temporary_variable = members[8],
	};
	remove_entry(environ + find_index(environ, CONTEXT_PREFIX));
	remove_from_preload(context->hook_path);
	return true;
}

/* Formats both variables, each with its NUL. Returns their size, like snprintf(3). */
static size_t format_variables(const struct build_context *context, char *const environment[], char *text,
                               size_t size)
{
	const char *preload = find_variable(environment, PRELOAD_PREFIX);
	return 1 + (size_t)snprintf(text, size,
	                            CONTEXT_PREFIX "%" PRIx64 "\n%" PRIx64
	                                           "\n%d\n%s\n%s\n%s\n%s\n%x\n%s%c" PRELOAD_PREFIX "%s%s%s",
	                            context->project, context->enclosing_recipe, context->is_traced,
	                            context->client_path, context->hook_path, context->history_path,
	                            context->log_path, (unsigned)context->ninja_stderr,
	                            context->temporary_variable, '\0', preload != NULL ? preload : "",
	                            preload != NULL ? ":" : "", context->hook_path);
}

size_t measure_build_environment(const struct build_context *context, char *const environment[])
{
	size_t text_bytes = format_variables(context, environment, NULL, 0);
	return count_strings(environment) + ADDED_VARIABLES_MAX + 1 + text_bytes / sizeof(char *) + 1;
}

char **add_build_context(const struct build_context *context, bool has_hook, char *const environment[],
                         char **storage)
{
	size_t count = count_strings(environment), capacity = count + ADDED_VARIABLES_MAX + 1;
	char *text = (char *)(storage + capacity);
	format_variables(context, environment, text, format_variables(context, environment, NULL, 0));
	for (size_t i = 0; i < capacity; i += 1)
		storage[i] = i < count ? environment[i] : NULL;
	storage[find_index(storage, CONTEXT_PREFIX)] = text;
	if (has_hook)
		storage[find_index(storage, PRELOAD_PREFIX)] = text + strlen(text) + 1;
	return storage;
}

/*
 * Returns whether the command is a compilation that does not keep its temporary files. A mere link does not
 * count, because with LTO, its temporary files may not fit in memory.
 */
static bool has_disposable_temporaries(char *const argv[])
{
	bool is_compilation = false;
	for (; *argv != NULL; argv += 1) {
		if (strstr(*argv, "-save-temps") != NULL)
			return false;
		is_compilation |=
			strcmp(*argv, "-c") == 0 || is_source_file((struct word){*argv, strlen(*argv)});
	}
	return is_compilation;
}

/*
 * Returns whether the environment sets TMP, TEMP or TEMPDIR. TMPDIR needs no check, because compilers prefer
 * it to TMP.
 */
static bool has_temporary_directory(char *const environment[])
{
	return find_variable(environment, "TMP=") != NULL || find_variable(environment, "TEMP=") != NULL ||
	       find_variable(environment, "TEMPDIR=") != NULL;
}

char **make_remote_environment(const struct build_context *context, const char *path, char *const argv[],
                               char *const environment[], char **storage)
{
	struct executable executable = inspect_executable(path);
	/* After chroot(2), the directory is out of reach. */
	bool is_reachable = access(strchr(context->temporary_variable, '/'), W_OK) == 0;
	if (executable.accepts_hook && access(context->hook_path, R_OK) == 0)
		return add_build_context(context, true, environment, storage);
	size_t count = count_strings(environment);
	if (executable.kind != PROGRAM_COMPILER || !is_reachable || count == 0 ||
	    !has_disposable_temporaries(argv) || has_temporary_directory(environment))
		return (char **)environment;
	storage[0] = (char *)context->temporary_variable;
	memcpy(storage + 1, environment, (count + 1) * sizeof *storage);
	return storage;
}
