/* Suggests corrections for mistyped options and commands. */
#include "hints.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "diagnostic.h"
#include "installation.h"
#include "option-table.generated.h"
#include "option-values.h"
#include "program.h"

enum {
	NAME_BYTES_MAX = 64,
	/* A greater edit distance indicates a different word rather than a typo. */
	EDITS_MAX = 2,
};

static bool is_listed(const char *name, const char *const names[])
{
	for (; *names != NULL; names += 1)
		if (strcmp(name, *names) == 0)
			return true;
	return false;
}

/* Returns the Levenshtein distance. `name` must be shorter than NAME_BYTES_MAX. */
static size_t edit_distance(const char *argument, const char *name)
{
	size_t row[NAME_BYTES_MAX], length = strlen(name);
	for (size_t column = 0; column <= length; column += 1)
		row[column] = column;
	for (; *argument != '\0'; argument += 1) {
		size_t diagonal = row[0]++;
		for (size_t column = 1; column <= length; column += 1) {
			size_t substitution_cost = diagonal + (*argument == name[column - 1] ? 0 : 1);
			size_t insert_or_delete_cost = 1 + MIN(row[column], row[column - 1]);
			diagonal = row[column];
			row[column] = MIN(substitution_cost, insert_or_delete_cost);
		}
	}
	return row[length];
}

/*
 * Writes the names of the options that start with `argument` to `suggestions`. If there are none, writes the
 * most similar name, provided that it is at most EDITS_MAX edits away.
 */
static void suggest_options(const char *argument, char suggestions[DIAGNOSTIC_BYTES_MAX])
{
	const char *closest = "";
	size_t fewest_edits = EDITS_MAX + 1, length = 0;
	for (int id = 0; id < OPTION_COUNT; id += 1) {
		const char *name = option_table[id].name;
		if (strlen(argument) > strlen("--") && strncmp(name, argument, strlen(argument)) == 0)
			length += (size_t)snprintf(suggestions + length, DIAGNOSTIC_BYTES_MAX - length,
			                           "%s%s", length > 0 ? " or " : "", name);
		size_t edits = edit_distance(argument, name);
		if (edits < fewest_edits) {
			fewest_edits = edits;
			closest = name;
		}
	}
	if (length == 0)
		snprintf(suggestions, DIAGNOSTIC_BYTES_MAX, "%s", closest);
}

void reject_unknown_option(const char *argument, size_t length)
{
	static const char *const classic_options[] = {"--best", "--daemon", "--one-shot", "--rank", NULL};
	char name[NAME_BYTES_MAX], suggestions[DIAGNOSTIC_BYTES_MAX];
	snprintf(name, sizeof name, "%.*s", (int)length, argument);
	if (is_listed(name, classic_options))
		usage_error("unknown option %s; only dsh-classic supports it", name);
	suggest_options(name, suggestions);
	if (suggestions[0] == '\0')
		usage_error("unknown option %s; see dsh --help", name);
	usage_error("unknown option %s (did you mean %s?); see dsh --help", name, suggestions);
}

/* Runs in a child process. Writes the node names to `output`, one per line, as for shell completion. */
static _Noreturn void exec_node_listing(int output)
{
	dup2(output, STDOUT_FILENO);
	int null = open("/dev/null", O_RDWR);
	dup2(null, STDIN_FILENO);
	dup2(null, STDERR_FILENO);
	exec_script("dshctl.js", (char *[]){"__complete", "nodes", NULL});
	_exit(1);
}

/*
 * Returns whether `name` is the name of a node, or false on any failure. Queries dshctl, because the client never
 * connects to the daemon.
 */
static bool is_node_name(const char *name)
{
	int ends[2];
	if (strpbrk(name, "/ ") != NULL || pipe2(ends, O_CLOEXEC) < 0)
		return false;
	pid_t child = fork();
	if (child == 0)
		exec_node_listing(ends[1]);
	close(ends[1]);
	FILE *nodes = fdopen(ends[0], "r");
	bool is_found = false;
	char line[256];
	while (nodes != NULL && fgets(line, sizeof line, nodes) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		is_found |= strcmp(line, name) == 0;
	}
	if (nodes != NULL)
		fclose(nodes);
	if (child > 0)
		waitpid(child, NULL, 0);
	return is_found;
}

/*
 * Returns whether `text` seems to be meant as a duration. That includes a malformed one such as `5min`, but not
 * a program name such as `7z` or `2to3`.
 */
static bool looks_like_duration(const char *text)
{
	size_t digits = strspn(text, "0123456789.");
	return digits > 0 && strchr("smhd", text[digits]) != NULL;
}

void reject_separated_value(const char *option, const char *command)
{
	bool is_duration = strcmp(option, "--wait") == 0 && looks_like_duration(command);
	if (!is_duration && strcmp(option, "--detach") != 0)
		return;
	if (!program_exists(command) && (is_duration || is_node_name(command)))
		usage_error("%s: command not found; did you mean %s=%s?", command, option, command);
}

void add_not_found_hint(char *const command[], struct outcome *outcome)
{
	if (outcome->kind != OUTCOME_NOT_STARTED || outcome->value != FAILURE_NOT_FOUND)
		return;
	size_t length = strlen(outcome->message);
	char *end = outcome->message + length;
	size_t space = sizeof outcome->message - length;
	if (strcmp(command[0], "help") == 0)
		snprintf(end, space, "; did you mean dsh --help?");
	else if (is_listed(command[0], dshctl_commands))
		snprintf(end, space, "; did you mean dshctl %s?", command[0]);
	/*
	 * Do not check for a node name if the command's first argument is an option, because scripts probe for
	 * programs with `NAME --version` and should not have to wait for dshctl.
	 */
	else if (command[1] != NULL && command[1][0] != '-' && is_node_name(command[0]))
		snprintf(end, space, "; did you mean dsh -H %s %s%s?", command[0], command[1],
		         command[2] != NULL ? " ..." : "");
}
