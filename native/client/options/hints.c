#include "hints.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "diagnostic.h"
#include "installation.h"
#include "option-table.generated.h"
#include "program.h"

enum {
	NAME_BYTES_MAX = 64,
	/* More edits than this are a different word rather than a typo. */
	EDITS_MAX = 2,
};

static bool is_listed(const char *name, const char *const names[])
{
	for (; *names != NULL; names += 1)
		if (strcmp(name, *names) == 0)
			return true;
	return false;
}

/* The Levenshtein distance. `name` is shorter than NAME_BYTES_MAX. */
static size_t count_edits(const char *word, const char *name)
{
	size_t row[NAME_BYTES_MAX], length = strlen(name);
	for (size_t column = 0; column <= length; column += 1)
		row[column] = column;
	for (; *word != '\0'; word += 1) {
		size_t diagonal = row[0]++;
		for (size_t column = 1; column <= length; column += 1) {
			size_t replaced = diagonal + (*word == name[column - 1] ? 0 : 1);
			size_t shifted = 1 + (row[column] < row[column - 1] ? row[column] : row[column - 1]);
			diagonal = row[column];
			row[column] = replaced < shifted ? replaced : shifted;
		}
	}
	return row[length];
}

/* Lists the options that start with `word`, or else the closest one, if any is close. */
static void suggest_options(const char *word, char suggestions[COMPLAINT_BYTES_MAX])
{
	const char *closest = "";
	size_t fewest = EDITS_MAX + 1, length = 0;
	for (int id = 0; id < OPTION_COUNT; id += 1) {
		const char *name = option_table[id].name;
		if (strlen(word) > strlen("--") && strncmp(name, word, strlen(word)) == 0)
			length += (size_t)snprintf(suggestions + length, COMPLAINT_BYTES_MAX - length, "%s%s",
			                           length > 0 ? " or " : "", name);
		size_t edits = count_edits(word, name);
		if (edits < fewest) {
			fewest = edits;
			closest = name;
		}
	}
	if (length == 0)
		snprintf(suggestions, COMPLAINT_BYTES_MAX, "%s", closest);
}

void refuse_unknown_option(const char *word, size_t length)
{
	static const char *const classic[] = {"--best", "--daemon", "--one-shot", "--rank", NULL};
	char name[NAME_BYTES_MAX], suggestions[COMPLAINT_BYTES_MAX];
	snprintf(name, sizeof name, "%.*s", (int)length, word);
	if (is_listed(name, classic))
		refuse("unknown option %s; dsh-classic has it", name);
	suggest_options(name, suggestions);
	if (suggestions[0] == '\0')
		refuse("unknown option %s; see dsh --help", name);
	refuse("unknown option %s (did you mean %s?); see dsh --help", name, suggestions);
}

/* In a child: prints the names of the nodes to `output`, one per line, as for shell completion. */
static _Noreturn void list_nodes(int output)
{
	dup2(output, STDOUT_FILENO);
	int null = open("/dev/null", O_RDWR);
	dup2(null, STDIN_FILENO);
	dup2(null, STDERR_FILENO);
	become_script("dshctl.js", (char *[]){"__complete", "nodes", NULL});
	_exit(1);
}

/* Asks dshctl, since the client does not talk to the daemon. Any failure means no. */
static bool is_node(const char *name)
{
	int ends[2];
	if (strpbrk(name, "/ ") != NULL || pipe2(ends, O_CLOEXEC) < 0)
		return false;
	pid_t child = fork();
	if (child == 0)
		list_nodes(ends[1]);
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

/* Also true for a malformed one such as `5min`, but not for a program such as `7z` or `2to3`. */
static bool looks_like_duration(const char *text)
{
	size_t digits = strspn(text, "0123456789.");
	return digits > 0 && strchr("smhd", text[digits]) != NULL;
}

void refuse_separated_value(const char *option, const char *command)
{
	bool is_duration = strcmp(option, "--wait") == 0 && looks_like_duration(command);
	if (!is_duration && strcmp(option, "--detach") != 0)
		return;
	if (!is_program(command) && (is_duration || is_node(command)))
		refuse("%s: command not found; did you mean %s=%s?", command, option, command);
}

void hint_at_missing_command(const struct options *options, struct outcome *outcome)
{
	if (outcome->verdict != VERDICT_NOT_STARTED || outcome->value != FAILURE_NOT_FOUND ||
	    options->is_line)
		return;
	char *const *command = options->command;
	size_t length = strlen(outcome->message);
	char *end = outcome->message + length;
	size_t room = sizeof outcome->message - length;
	if (strcmp(command[0], "help") == 0)
		snprintf(end, room, "; did you mean dsh --help?");
	else if (is_listed(command[0], dshctl_commands))
		snprintf(end, room, "; did you mean dshctl %s?", command[0]);
	/* Scripts probe for programs with `NAME --version`, and should not wait for dshctl. */
	else if (command[1] != NULL && command[1][0] != '-' && is_node(command[0]))
		snprintf(end, room, "; did you mean dsh -H %s %s%s?", command[0], command[1],
		         command[2] != NULL ? " ..." : "");
}
