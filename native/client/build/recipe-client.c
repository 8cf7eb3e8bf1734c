/*
 * Decides how to run a recipe command, based on the cost (CPU time) of earlier commands with the same signature
 * (see recipe/signature.h). A long command is submitted to the agent. Any other runs in a local slot, or is
 * submitted too if none is free. All of them are measured.
 */
#include "recipe-client.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "buffer.h"
#include "recipe/build-log.h"
#include "clock.h"
#include "diagnostic.h"
#include "local-rules.h"
#include "recipe/local-slots.h"
#include "recipe/recipe-costs.h"
#include "process/signals.h"
#include "stragglers.h"

static struct {
	struct build_context build;
	pid_t tool_pid;
	/* Why the command runs locally if it does, for the build log. */
	const char *local_reason;
} recipe;

struct options *read_recipe_options(char *argv[])
{
	static struct options options;
	static char *placeholder[] = {"dsh", "recipe", NULL};
	options = *read_options(2, placeholder);
	options.command = argv;
	options.is_recipe = options.allows_local_fallback = true;
	/* The agent runs the second rerun locally, so a third would gain nothing. */
	options.retries = getenv_boolean("DSH_NO_RERUN") ? 0 : 2;
	/* Reject a bad value even if the command stays local for another reason. */
	getenv_boolean("DSH_LOCAL");
	return &options;
}

static void log_submission(char *argv[])
{
	struct buffer text = {0};
	for (; recipe.build.is_traced && *argv != NULL; argv += 1) {
		buffer_append(&text, " ", 1);
		buffer_append(&text, *argv, strlen(*argv));
	}
	buffer_append(&text, "", 1);
	log_build_event(&recipe.build, "submit%s", (const char *)buffer_front(&text));
	buffer_free(&text);
}

/* Returns why a command that is not known to be long must run locally, or NULL if it may overflow to other nodes. */
static const char *find_measurement_reason(const struct history *history, struct recipe_traits traits)
{
	if (traits.uses_sccache)
		return "sccache";
	return history->entry.state == HISTORY_EMPTY    ? "new"
	       : history->entry.state == HISTORY_PINNED ? "pinned"
	                                                : NULL;
}

/* Returns false if the command is to be submitted like a long one. A slot stays locked until this process exits. */
static bool prepare_measurement(struct options *options, struct history *history, struct recipe_traits traits)
{
	enum recipe_cost cost = recipe_cost(&history->entry, traits);
	if (cost == COST_LONG)
		return false;
	const char *reason = find_measurement_reason(history, traits);
	if (history->entry.state == HISTORY_EMPTY)
		history_mark(history, HISTORY_MEASURING);
	recipe.local_reason = reason != NULL ? reason : "short";
	options->is_local_only = reason != NULL;
	options->should_measure_locally =
		cost == COST_RECURSIVE ||
		lock_local_slot(history->path, cost == COST_SHORT ? SLOT_SHORT : SLOT_UNKNOWN) >= 0;
	return options->should_measure_locally || options->is_local_only;
}

static void prepare_submission(struct options *options, const struct history *history)
{
	const char *reason =
		history->entry.state == HISTORY_PINNED ? "pinned" : find_local_reason(options->command);
	options->is_local_only = reason != NULL;
	recipe.local_reason = reason != NULL ? reason : "placement";
	options->straggler_ms = find_straggler_ms(options->command);
}

const struct options *prepare_recipe(char *argv[], struct history *history, struct progress *progress)
{
	struct build_context *build = &recipe.build;
	if (argv[0] == NULL || !take_build_context(build))
		usage_error(RECIPE_CLIENT_NAME " is internal; use dsh-make or dsh-build");
	if (build->ninja_stderr > 0)
		fcntl(build->ninja_stderr, F_SETFD, FD_CLOEXEC);
	struct options *options = read_recipe_options(argv);
	struct recipe_traits traits = find_recipe_traits(argv);
	progress->build = build;
	recipe.tool_pid = getppid();
	log_submission(argv);
	build->enclosing_recipe = recipe_key(build, argv, environ);
	history_open_at(history, build->history_path, build->enclosing_recipe, true);
	await_first_measurement(history);
	if (!prepare_measurement(options, history, traits))
		prepare_submission(options, history);
	return options;
}

static void record_cost(const struct options *options, struct history *history, const struct outcome *outcome)
{
	bool has_succeeded = outcome->kind == OUTCOME_EXITED && outcome->value == 0;
	if (!options->should_measure_locally && has_succeeded)
		record_straggler(options->command, clamp_ms(outcome->cpu_ms), history->entry.cpu_ms);
	record_run(history, has_succeeded, outcome->cpu_ms, outcome->run_ms);
	/* On a remote node, the background processes would be killed when the recipe command exits. */
	if (outcome->has_background_processes || outcome->needs_local_node)
		history_mark(history, HISTORY_PINNED);
	if (outcome->needs_local_node)
		recipe.local_reason = "pinned";
}

static void report_outcome(const struct progress *progress)
{
	const struct outcome *outcome = &progress->outcome;
	bool has_failed = outcome->kind != OUTCOME_EXITED || outcome->value != 0;
	log_build_event(&recipe.build, "finish %d %" PRIu64 " %s", has_failed, outcome->cpu_ms,
	                recipe.local_reason);
	if (!is_remote_attempt(progress) || !has_failed)
		return;
	if (outcome->kind == OUTCOME_EXITED)
		print_diagnostic("recipe failed on %s with status %d", progress->node, outcome->value);
	/* These signals stop a whole build. */
	else if (outcome->kind == OUTCOME_SIGNALED && outcome->value != SIGINT && outcome->value != SIGTERM &&
	         outcome->value != SIGHUP && outcome->value != SIGQUIT && outcome->value != SIGPIPE)
		print_diagnostic("recipe failed on %s: %s", progress->node, strsignal(outcome->value));
}

_Noreturn void finish_recipe(const struct options *options, struct history *history,
                             const struct progress *progress)
{
	const struct outcome *outcome = &progress->outcome;
	history_reload(history);
	if (history->entry.state == HISTORY_RECURSIVE)
		recipe.local_reason = "recursive";
	else
		record_cost(options, history, outcome);
	report_outcome(progress);
	if (outcome->kind != OUTCOME_LOST)
		outcome_exit(outcome);
	/*
	 * The connection was lost, so the target file may be half written, and the next build would use it. Die
	 * by a signal, because only then does `make` remove the target. ninja does so only if it is
	 * interrupted itself, and then discards the command's output.
	 */
	bool is_under_ninja = recipe.build.ninja_stderr > 0 && getppid() == recipe.tool_pid;
	if (is_under_ninja)
		dup2(recipe.build.ninja_stderr, STDERR_FILENO);
	print_diagnostic("%s", outcome->message);
	if (is_under_ninja)
		kill(recipe.tool_pid, SIGTERM);
	die_by_signal(SIGHUP);
}
