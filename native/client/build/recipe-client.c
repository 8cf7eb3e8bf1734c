/*
 * Decides how to run a recipe command, based on the cost (CPU time) of earlier commands with the same signature
 * (see recipe/signature.h). A long command is submitted to the agent. Any other runs in a local slot, or is
 * submitted too if none is free. All of them are measured.
 */
#include "recipe-client.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "buffer.h"
#include "clock.h"
#include "diagnostic.h"
#include "fields.generated.h"
#include "path-search.h"
#include "process/signals.h"
#include "recipe/build-log.h"
#include "recipe/local-slots.h"
#include "recipe/programs.h"
#include "recipe/recipe-costs.h"
#include "stragglers.h"

static struct {
	struct build_context build;
	/* The entries of the signature, and of this very command. */
	struct history history, straggler;
} recipe;

struct options *read_recipe_options(char *argv[])
{
	static char *placeholder[] = {"dsh", "recipe", NULL};
	struct options *options = read_options(2, placeholder);
	options->command = argv;
	options->is_recipe = options->allows_local_fallback = true;
	/* The agent runs the second rerun locally, so a third would gain nothing. */
	options->retries = getenv_boolean("DSH_NO_RERUN") ? 0 : 2;
	/* The agent reads this variable, but a bad value is an error for short commands too. */
	getenv_boolean("DSH_LOCAL");
	return options;
}

static void log_submission(char *argv[])
{
	struct buffer text = {0};
	for (; recipe.build.is_traced && *argv != NULL; argv += 1) {
		buffer_append(&text, " ", 1);
		buffer_append(&text, *argv, strlen(*argv));
	}
	buffer_append(&text, "", 1);
	log_build_event(&recipe.build, BUILD_EVENT_SUBMIT "%s", (const char *)buffer_front(&text));
	buffer_free(&text);
}

/* Returns the `historyState` of the request, or NULL. */
static const char *describe_history(const struct history_entry *entry, struct recipe_traits traits)
{
	if (traits.uses_sccache)
		return LOCAL_REASON_SCCACHE;
	return entry->state == HISTORY_EMPTY    ? LOCAL_REASON_NEW
	       : entry->state == HISTORY_PINNED ? LOCAL_REASON_PINNED
	                                        : NULL;
}

/* Returns whether the command may run without the agent. A slot stays locked until this process exits. */
static bool try_fast_path(const struct history *history, enum recipe_cost cost)
{
	if (cost == COST_LONG || cost == COST_RECURSIVE)
		return cost == COST_RECURSIVE;
	return lock_local_slot(history->path, cost == COST_SHORT ? SLOT_SHORT : SLOT_UNKNOWN) >= 0;
}

/*
 * Returns whether `name` runs a compiler, which needs no local trial run: its cost is known to be worth
 * distributing.
 */
static bool is_compiler(const char *name)
{
	char path[PATH_MAX];
	return find_executable(name, getenv("PATH"), path) &&
	       inspect_executable(path).kind == PROGRAM_COMPILER;
}

/* Takes the fast path, or else adds the history's facts to the request. Returns the default reason for the build log. */
static const char *consult_history(struct options *options, struct history *history)
{
	struct recipe_traits traits = find_recipe_traits(options->command);
	if (history->entry.state == HISTORY_EMPTY && traits.is_compilation &&
	    is_compiler(options->command[0]))
		history_mark(history, HISTORY_MEASURING);
	enum recipe_cost cost = recipe_cost(&history->entry, traits);
	const char *state = describe_history(&history->entry, traits);
	if (history->entry.state == HISTORY_EMPTY)
		history_mark(history, HISTORY_MEASURING);
	options->should_measure_locally = try_fast_path(history, cost);
	if (options->should_measure_locally)
		return state != NULL ? state : LOCAL_REASON_SHORT;
	put_request_history_state(&options->fields, state);
	put_request_straggler_ms(&options->fields,
	                         find_straggler_ms(&recipe.straggler, history->path, options->command));
	if (history->entry.state == HISTORY_MEASURED)
		put_request_expected_cpu_ms(&options->fields, history->entry.cpu_ms);
	return LOCAL_REASON_PLACEMENT;
}

const struct options *prepare_recipe(char *argv[], struct progress *progress)
{
	struct history *history = &recipe.history;
	struct build_context *build = &recipe.build;
	if (argv[0] == NULL || !take_build_context(build))
		usage_error(RECIPE_CLIENT_NAME " is internal; use dsh-make or dsh-build");
	if (build->ninja_stderr > 0)
		fcntl(build->ninja_stderr, F_SETFD, FD_CLOEXEC);
	struct options *options = read_recipe_options(argv);
	progress->build = build;
	log_submission(argv);
	build->enclosing_recipe = recipe_key(build, argv, environ);
	history_open_at(history, build->history_path, build->enclosing_recipe, true);
	await_first_measurement(history);
	strcpy(progress->local_reason, consult_history(options, history));
	return options;
}

static void record_cost(const struct options *options, struct history *history, const struct outcome *outcome)
{
	bool has_succeeded = outcome->kind == OUTCOME_EXITED && outcome->value == 0;
	if (!options->should_measure_locally && has_succeeded)
		record_straggler(&recipe.straggler, clamp_ms(outcome->cpu_ms), history->entry.cpu_ms);
	record_run(history, has_succeeded, outcome->cpu_ms, outcome->run_ms);
	/* On a remote node, the background processes would be terminated after the recipe command. */
	if (outcome->has_background_processes || outcome->needs_local_node)
		history_mark(history, HISTORY_PINNED);
}

static void report_outcome(const struct progress *progress, const char *local_reason)
{
	const struct outcome *outcome = &progress->outcome;
	bool has_failed = outcome->kind != OUTCOME_EXITED || outcome->value != 0;
	log_build_event(&recipe.build, BUILD_EVENT_FINISH " %d %" PRIu64 " %s", has_failed, outcome->cpu_ms,
	                local_reason);
	if (!is_remote_attempt(progress) || !has_failed)
		return;
	if (outcome->kind == OUTCOME_EXITED)
		print_diagnostic("recipe failed on %s with status %d", progress->node, outcome->value);
	/* These signals stop a whole build. */
	else if (outcome->kind == OUTCOME_SIGNALED && outcome->value != SIGINT && outcome->value != SIGTERM &&
	         outcome->value != SIGHUP && outcome->value != SIGQUIT && outcome->value != SIGPIPE)
		print_diagnostic("recipe failed on %s: %s", progress->node, strsignal(outcome->value));
}

/*
 * Returns whether a process is ninja. If ninja has died, this process has been adopted by another, such as
 * the user's systemd.
 */
static bool is_ninja(pid_t pid)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/%d/exe", pid);
	return inspect_executable(path).kind == PROGRAM_NINJA;
}

_Noreturn void finish_recipe(const struct options *options, const struct progress *progress)
{
	const struct outcome *outcome = &progress->outcome;
	const char *local_reason = outcome->needs_local_node ? LOCAL_REASON_PINNED : progress->local_reason;
	history_reload(&recipe.history);
	if (recipe.history.entry.state == HISTORY_RECURSIVE)
		local_reason = LOCAL_REASON_RECURSIVE;
	else
		record_cost(options, &recipe.history, outcome);
	report_outcome(progress, local_reason);
	if (outcome->kind != OUTCOME_LOST)
		outcome_exit(outcome);
	/*
	 * The connection was lost, so the target file may be half written, and the next build would use it. Die
	 * by a signal, because only then does `make` remove the target. ninja does so only if it is
	 * interrupted itself, and then discards the command's output.
	 */
	pid_t parent = getppid();
	bool is_under_ninja = recipe.build.ninja_stderr > 0 && is_ninja(parent);
	if (is_under_ninja)
		dup2(recipe.build.ninja_stderr, STDERR_FILENO);
	print_diagnostic("%s", outcome->message);
	if (is_under_ninja)
		kill(parent, SIGTERM);
	die_by_signal(SIGHUP);
}
