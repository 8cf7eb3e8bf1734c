#include "recipe-shell.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "agent/agent-socket.h"
#include "diagnostic.h"
#include "recipe-costs.h"
#include "recipe-signature.h"
#include "memory.h"
#include "simple-command.h"
#include "program.h"
#include "signals.h"

/* The kind of the line that this process belongs to, while that line is measured. */
static const char measured_line[] = "DSH_LINE";

static char usual_shell[] = "/bin/sh";
static struct line_costs costs = {.file = -1};

bool is_recipe_shell(const char *program)
{
	const char *slash = strrchr(program, '/');
	/* GNU make treats a shell as a Bourne shell only if it has such a name. */
	return strcmp(slash == NULL ? program : slash + 1, "sh") == 0;
}

/* Changes the words from `sh --as=SHELL ARGUMENT...` or `sh ARGUMENT...` to those of the real shell. */
static char **name_real_shell(int *count, char *words[])
{
	static const char option[] = "--as=";
	if (*count < 2 || strncmp(words[1], option, strlen(option)) != 0) {
		words[0] = usual_shell;
		return words;
	}
	words[1] += strlen(option);
	*count -= 1;
	return words + 1;
}

static _Noreturn void execute_words(char *words[])
{
	struct failure failure;
	struct outcome outcome;
	become_program(words, &failure);
	outcome_failed(&outcome, &failure);
	outcome_finish(&outcome);
}

/* make puts the line last, after `-c` or `-ec`. */
static const char *find_line(int count, char *words[])
{
	const char *flag = count < 3 || words[1][0] != '-' ? "" : words[count - 2];
	bool is_line = flag[0] == '-' && strncmp(flag, "--", 2) != 0 && strchr(flag, 'c') != NULL;
	return is_line ? words[count - 1] : NULL;
}

/* With another shell or other flags, make always starts the shell. */
static bool is_usual_call(int count, char *words[])
{
	return count == 3 && strcmp(words[0], usual_shell) == 0 &&
	       (strcmp(words[1], "-c") == 0 || strcmp(words[1], "-ec") == 0);
}

static bool open_costs(uint64_t kind)
{
	struct outcome ignored;
	char socket[SOCKET_PATH_BYTES], path[SOCKET_PATH_BYTES + 8];
	if (!find_agent_socket(socket, &ignored))
		return false;
	snprintf(path, sizeof path, "%s.lines", socket);
	costs = line_costs_open(path, kind);
	return costs.file >= 0;
}

/* The line that has started this one cannot run elsewhere, since both share the limit of `make -j`. */
static void keep_outer_line(void)
{
	const char *outer = getenv(measured_line);
	if (outer == NULL)
		return;
	line_cost_stays(&(struct line_costs){costs.file, strtoull(outer, NULL, 16)});
	unsetenv(measured_line);
}

/*
 * dsh sends more of its input than the command reads, and the rest may be for others:
 * `while read directory; do dsh-make -C $directory; done <list`. With -j, make gives one line at a time an input.
 */
static bool has_input(void)
{
	int bytes = 0;
	return ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes != 0;
}

/* As `dsh sh -c LINE`. */
static struct options *options_for(char *words[])
{
	static struct options options;
	static char name[] = "dsh";
	int count = 0;
	while (words[count] != NULL)
		count += 1;
	char **all = allocate((size_t)count + 2, sizeof(char *));
	all[0] = name;
	memcpy(all + 1, words, (size_t)count * sizeof(char *));
	options = *read_options(count + 1, all);
	options.is_line = options.may_run_here = true;
	return &options;
}

const struct options *read_line(int count, char *words[])
{
	words = name_real_shell(&count, words);
	const char *line = find_line(count, words);
	if (line == NULL || !open_costs(line_kind(line)))
		execute_words(words);
	keep_outer_line();
	char **call = is_usual_call(count, words) ? split_plain_line(line) : NULL;
	words = call != NULL ? call : words;
	enum line_cost cost = line_calls_make(line) ? LINE_IS_SHORT : line_cost(&costs);
	if (cost == LINE_IS_SHORT || (cost == LINE_IS_LONG && has_input()))
		execute_words(words);
	struct options *options = options_for(words);
	if (cost == LINE_IS_NEW) {
		char kind[2 * sizeof costs.kind + 1];
		snprintf(kind, sizeof kind, "%" PRIx64, costs.kind);
		setenv(measured_line, kind, true);
		line_cost_begin(&costs);
		options->is_measured = true;
	}
	return options;
}

_Noreturn void finish_line(const struct outcome *outcome)
{
	/* On another node, a server in the background would end with its line. */
	if (outcome->has_left_processes)
		line_cost_stays(&costs);
	/* One that has failed may have ended early, so it says nothing of the others. */
	else if (outcome->verdict == VERDICT_EXITED && outcome->value == 0)
		line_cost_note(&costs, outcome->cpu_ms);
	else
		line_cost_forget(&costs);
	if (outcome->verdict != VERDICT_LOST)
		outcome_finish(outcome);
	/* Its target may be half written. make removes that only after a signal, and would use it next time. */
	complain("%s", outcome->message);
	die_by_signal(SIGHUP);
}
