/*
 * Decides how to run a recipe command, based on the cost (CPU time) of earlier commands with the same signature
 * (see history/signature.h). A short command runs locally, and a long one is submitted to the agent. A command
 * of unknown cost runs locally while its cost is measured.
 */
#include "recipe-shell.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "diagnostic.h"
#include "history/command-history.h"
#include "history/signature.h"
#include "memory.h"
#include "program.h"
#include "recipe-costs.h"
#include "signals.h"
#include "simple-command.h"
#include "stragglers.h"

/*
 * While a recipe command's cost is being measured, this environment variable passes the command's signature to
 * any nested recipe shells.
 */
static const char measured_recipe_variable[] = "DSH_MEASURED_RECIPE";

static char default_shell[] = "/bin/sh";

bool is_recipe_shell(const char *program)
{
	const char *slash = strrchr(program, '/');
	/*
	 * The name is `sh` because GNU make treats SHELL as a Bourne shell only if it has a well-known name.
	 */
	return strcmp(slash == NULL ? program : slash + 1, "sh") == 0;
}

/*
 * Rewrites the recipe shell's arguments into those of the real shell. `sh --as=SHELL ARGUMENT...` selects
 * SHELL, and `sh ARGUMENT...` selects /bin/sh.
 */
static char **resolve_real_shell(int *argc, char *argv[])
{
	static const char option[] = "--as=";
	if (*argc < 2 || strncmp(argv[1], option, strlen(option)) != 0) {
		argv[0] = default_shell;
		return argv;
	}
	argv[1] += strlen(option);
	*argc -= 1;
	return argv + 1;
}

static _Noreturn void exec_or_exit(char *argv[])
{
	struct failure failure;
	struct outcome outcome;
	exec_program(argv, &failure);
	outcome_exec_failed(&outcome, &failure);
	outcome_exit(&outcome);
}

/* Returns the recipe command, which make passes last, after `-c` or `-ec`. Returns NULL if there is none. */
static const char *find_recipe_command(int argc, char *argv[])
{
	const char *flag = argc < 3 || argv[1][0] != '-' ? "" : argv[argc - 2];
	bool has_command = flag[0] == '-' && strncmp(flag, "--", 2) != 0 && strchr(flag, 'c') != NULL;
	return has_command ? argv[argc - 1] : NULL;
}

/*
 * Returns whether the shell and its flags are the defaults of `make`. Only in that case would `make` bypass the
 * shell for a simple command (see simple-command.h).
 */
static bool is_default_shell(int argc, char *argv[])
{
	return argc == 3 && strcmp(argv[0], default_shell) == 0 &&
	       (strcmp(argv[1], "-c") == 0 || strcmp(argv[1], "-ec") == 0);
}

/*
 * If this recipe command runs inside another one that is being measured, the outer command must have started a
 * recursive make. Pins the outer command to the local node, because a remote make could not share the job
 * limit of `make -j`.
 */
static void pin_enclosing_recipe(void)
{
	struct history history;
	const char *outer = getenv(measured_recipe_variable);
	if (outer == NULL)
		return;
	if (history_open(&history, strtoull(outer, NULL, 16), true))
		recipe_cost_pin_local(&history);
	unsetenv(measured_recipe_variable);
}

/*
 * Returns whether stdin is a pipe or the like with unread data. If so, the command must run locally, because dsh would forward more
 * input than the command reads, and the rest may be meant for another process, as in `ls | while read directory; do
 * dsh-make -C $directory; done`. `make -j` gives its stdin to one command at a time.
 */
static bool has_unread_stdin(void)
{
	int bytes = 0;
	struct stat status;
	return ioctl(STDIN_FILENO, FIONREAD, &bytes) == 0 && bytes != 0 &&
	       (fstat(STDIN_FILENO, &status) < 0 || !S_ISREG(status.st_mode));
}

/*
 * Returns the lease of a recipe command, or 0 for the agent's default. A build waits that long for a node that
 * has disappeared, so DSH_LEASE, which users raise for their long jobs, can only shorten it.
 */
static uint64_t choose_recipe_lease_ms(uint64_t general_lease_ms)
{
	/* Mirrors the agent's default for recipe commands. */
	enum { DEFAULT_RECIPE_LEASE_MS = 15000 };
	const char *lease = getenv_nonempty("DSH_RECIPE_LEASE");
	if (lease != NULL)
		return parse_lease("DSH_RECIPE_LEASE", lease);
	return general_lease_ms < DEFAULT_RECIPE_LEASE_MS ? general_lease_ms : 0;
}

/* Returns the options of `dsh ARGV...`, marked as a recipe command that may fall back to the local node. */
static struct options *build_recipe_options(char *argv[])
{
	static struct options options;
	static char name[] = "dsh";
	int argc = 0;
	while (argv[argc] != NULL)
		argc += 1;
	char **dsh_argv = allocate((size_t)argc + 2, sizeof(char *));
	dsh_argv[0] = name;
	memcpy(dsh_argv + 1, argv, (size_t)argc * sizeof(char *));
	options = *read_options(argc + 1, dsh_argv);
	options.is_recipe = options.allows_local_fallback = true;
	/* The agent runs the second rerun locally, so a third would gain nothing. */
	options.retries = getenv_nonempty("DSH_NO_RERUN") != NULL ? 0 : 2;
	options.lease_ms = choose_recipe_lease_ms(options.lease_ms);
	return &options;
}

const struct options *prepare_or_exec_recipe(int argc, char *argv[], struct history *history)
{
	argv = resolve_real_shell(&argc, argv);
	const char *command = find_recipe_command(argc, argv);
	if (command == NULL)
		exec_or_exit(argv);
	pin_enclosing_recipe();
	uint64_t signature = recipe_signature(command);
	if (!history_open(history, signature, true))
		exec_or_exit(argv);
	char **direct_argv = is_default_shell(argc, argv) ? split_simple_command(command) : NULL;
	argv = direct_argv != NULL ? direct_argv : argv;
	enum recipe_cost cost = recipe_mentions_make(command) ? COST_SHORT : recipe_cost(history);
	if (cost == COST_SHORT || (cost == COST_LONG && has_unread_stdin()))
		exec_or_exit(argv);
	struct options *options = build_recipe_options(argv);
	if (cost == COST_UNKNOWN) {
		char text[2 * sizeof signature + 1];
		snprintf(text, sizeof text, "%" PRIx64, signature);
		setenv(measured_recipe_variable, text, true);
		recipe_cost_start_measurement(history);
		options->should_measure_locally = true;
	} else if (options->uses_history) {
		options->straggler_ms = find_straggler_ms(options->command);
	}
	return options;
}

_Noreturn void finish_recipe(const struct options *options, struct history *history,
                             const struct outcome *outcome)
{
	if (!options->should_measure_locally && outcome->kind == OUTCOME_EXITED && outcome->value == 0) {
		history_reload(history);
		record_straggler(options->command, outcome->cpu_ms, history->entry.cpu_ms);
	}
	/* On a remote node, the background processes would be killed when the recipe command exits. */
	if (outcome->has_background_processes)
		recipe_cost_pin_local(history);
	else
		record_run(history, outcome);
	if (outcome->kind != OUTCOME_LOST)
		outcome_exit(outcome);
	/*
	 * The connection was lost, so the target file may be half written, and the next build would use it. Die
	 * by a signal, because only then does `make` remove the target.
	 */
	print_diagnostic("%s", outcome->message);
	die_by_signal(SIGHUP);
}
