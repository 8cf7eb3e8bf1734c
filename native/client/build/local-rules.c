/* Searches a recipe command for signs that it depends on the local node. */
#include "local-rules.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "recipe/build-context.h"
#include "recipe/command-words.h"
#include "options/option-values.h"
#include "path-search.h"
#include "recipe/programs.h"
#include "request/caller.h"
#include "request/command-paths.h"
#include "request/runtime-path.h"

/* Returns whether a text has an option of GCC, Clang, rustc, nvcc or icc that tunes code for the running CPU or GPU. */
static bool has_native_option(const char *text)
{
	static const char *const options[] = {"arch=native", "tune=native", "cpu=native", "fpu=native",
	                                      "-xHost"};
	for (size_t i = 0; i < sizeof options / sizeof options[0]; i += 1)
		if (strstr(text, options[i]) != NULL)
			return true;
	return false;
}

static bool has_native_option_in_any(char *const strings[])
{
	while (*strings != NULL && !has_native_option(*strings))
		strings += 1;
	return *strings != NULL;
}

/* Searches the start of a script or a response file. The search ends at the first NUL of a binary. */
static bool has_native_option_in_file(const char *path)
{
	static char text[65536];
	enum { FIRST_READ_BYTES = 256 };
	struct stat status;
	/* Even opening a pipe or a device has effects. */
	int file =
		stat(path, &status) == 0 && S_ISREG(status.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (file < 0)
		return false;
	ssize_t length = pread(file, text, FIRST_READ_BYTES, 0);
	if (length == FIRST_READ_BYTES && memchr(text, '\0', FIRST_READ_BYTES) == NULL)
		length = pread(file, text, sizeof text - 1, 0);
	close(file);
	text[length > 0 ? length : 0] = '\0';
	return has_native_option(text);
}

/* `directory` is where a `cd` in the command may have gone. */
static bool has_native_option_below(const char *directory, const char *name)
{
	char path[2 * PATH_MAX];
	snprintf(path, sizeof path, "%s%s", directory, name);
	return has_native_option_in_file(name) || (directory[0] != '\0' && has_native_option_in_file(path));
}

static bool has_native_option_in_files(char *const argv[])
{
	/* In `nice -n 5 sh script`, the script is the fourth word that may be a program. */
	enum { CANDIDATES_MAX = 4 };
	char name[PATH_MAX], path[PATH_MAX], directory[PATH_MAX] = "";
	int candidate_count = 0;
	for (struct command_words words = {.argv = argv}; next_word(&words);) {
		struct word word = words.word;
		bool is_program = word.text == words.program.text;
		candidate_count = is_program ? 1 : candidate_count + words.may_be_program;
		if (!is_program && is_word_in(words.program, "cd")) {
			size_t length = word.text[0] == '/' ? 0 : strlen(directory);
			snprintf(directory + length, sizeof directory - length, "%.*s/", (int)word.length,
			         word.text);
		}
		bool is_candidate = words.may_be_program && candidate_count <= CANDIDATES_MAX &&
		                    !is_word_in(word, "/bin/sh set cd echo printf test trap rm mv");
		if (word.text[0] != '@' && !is_candidate)
			continue;
		snprintf(name, sizeof name, "%.*s", (int)word.length, word.text);
		if (has_native_option_below(directory, name + (name[0] == '@')) ||
		    (strchr(name, '/') == NULL && find_executable(name, getenv("PATH"), path) &&
		     has_native_option_in_file(path)))
			return true;
	}
	return false;
}

/* Returns whether a script has the operator `&`, and no `wait` after it. */
static bool starts_background_process(const char *script)
{
	for (const char *at = strchr(script, '&'); at != NULL; at = strchr(at + 1, '&'))
		if (at > script && strchr("&|<>\\", at[-1]) == NULL && strchr(" \t\n)", at[1]) != NULL &&
		    strstr(at, "wait") == NULL)
			return true;
	return false;
}

/* Returns the absolute path in a word such as /run/x or --output=/run/x, or an empty word. */
static struct word find_absolute_path(struct word word)
{
	const char *assigned = memmem(word.text, word.length, "=/", 2);
	if (assigned != NULL)
		return (struct word){assigned + 1, word.length - (size_t)(assigned + 1 - word.text)};
	return (struct word){word.text, word.text[0] == '/' ? word.length : 0};
}

/* Returns whether a path is in one of the directories in a list that is separated by spaces. */
static bool is_within_any(struct word path, const char *directories)
{
	for (size_t length = 1; length <= path.length; length += 1)
		if ((length == path.length || path.text[length] == '/') &&
		    is_word_in((struct word){path.text, length}, directories))
			return true;
	return false;
}

static bool is_node_local(struct word path)
{
	return is_within_any(path, "/run /var/run /var/lock /sys /proc /dev") &&
	       !is_within_any(path,
	                      "/run/media /proc/self /dev/null /dev/zero /dev/full /dev/random /dev/urandom "
	                      "/dev/stdin /dev/stdout /dev/stderr");
}

/* The agent also reruns a command whose write was refused, but not every command can be rolled back. */
static bool writes_system_directory(const struct command_words *words, struct word previous, struct word path)
{
	bool is_output = words->is_redirected || is_word_in(previous, "-o") ||
	                 (path.text != words->program.text &&
	                  is_word_in(word_basename(words->program), "install cp mv ln mkdir rm touch tee"));
	return is_output && is_within_any(path, "/usr /opt /etc /var/lib /bin /sbin /lib /lib64 /boot") &&
	       !has_word_prefix(path, physical_directory());
}

static bool is_named_pipe(struct word word)
{
	char text[PATH_MAX];
	snprintf(text, sizeof text, "%.*s", (int)word.length, word.text);
	return resolve_named_pipe(physical_directory(), get_argument_path(text)) != NULL;
}

static bool has_host_name(struct word word, const char *name)
{
	const char *found = memmem(word.text, word.length, name, strlen(name));
	return found != NULL && strspn(found + strlen(name), "._-") == 0;
}

/* Only the shell can evaluate a value such as $X, so any DSH_LOCAL=VALUE counts unless it is literally off. */
static bool requests_local_node(struct word word)
{
	if (!has_word_prefix(word, "DSH_LOCAL="))
		return false;
	const char *value = word.text + strlen("DSH_LOCAL=");
	size_t length = strcspn(value, " \t\n;");
	bool is_quoted = length >= 2 && strchr("\"'", value[0]) != NULL && value[length - 1] == value[0];
	return (is_quoted ? parse_boolean(value + 1, length - 2) : parse_boolean(value, length)) != 0;
}

static const char *check_word(const struct command_words *words, struct word previous)
{
	struct word word = words->word, path = find_absolute_path(word);
	/* A macro's value is not used during the build. */
	if (has_word_prefix(word, "-D") ||
	    (has_word_prefix(previous, "-D") && previous.text[previous.length - 1] == '='))
		return NULL;
	if (requests_local_node(word))
		return "requested";
	if (is_node_local(path) || is_named_pipe(word) || writes_system_directory(words, previous, path))
		return "paths";
	if (has_host_name(word, "localhost") || has_host_name(word, "127.0.0.1"))
		return "localhost";
	if (words->may_be_program && classify_program_name(word.text, word.length) == PROGRAM_ISOLATOR)
		return "privileges";
	return is_word_in(word, "-flto=jobserver") ? "input" : NULL;
}

/*
 * Returns whether stdin is a pipe or the like with unread data. dsh would forward more input than the command reads,
 * and the rest may be meant for another process, as in `ls | while read directory; do dsh-make -C $directory; done`.
 * `make -j` gives its stdin to one command at a time.
 */
static bool has_unread_stdin(void)
{
	int bytes = 0;
	struct stat status;
	return ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes != 0 &&
	       (fstat(STDIN_FILENO, &status) < 0 || !S_ISREG(status.st_mode));
}

const char *find_local_reason(char *const argv[])
{
	if (getenv_boolean("DSH_LOCAL"))
		return "requested";
	if (getenv_nonempty("FAKEROOTKEY") != NULL)
		return "privileges";
	if (has_native_option_in_any(argv) || has_native_option_in_any(environ) ||
	    has_native_option_in_files(argv))
		return "native";
	if (starts_background_process(argv[count_strings(argv) - 1]))
		return "background";
	struct word previous = {"", 0};
	for (struct command_words words = {.argv = argv}; next_word(&words); previous = words.word) {
		const char *reason = check_word(&words, previous);
		if (reason != NULL)
			return reason;
	}
	return has_unread_stdin() ? "input" : NULL;
}
