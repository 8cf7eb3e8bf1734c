/* Chooses a command's key in the runtime history, and merges its runs into its entry. */
#include "command-history.h"

#include "clock.h"
#include "history-location.h"
#include "request/caller.h"
#include "signature.h"

enum {
	/* In a build, the weight of earlier runs in the average CPU time, relative to a new one. */
	BUILD_HISTORY_WEIGHT = 3,
	/* A smaller change of a time is not worth a write. */
	NOISE_MS = 2,
};

void find_command_history(struct history *history, const struct options *options)
{
	if (!options->uses_history || options->should_queue || options->is_detached ||
	    options->hands_over_detached_job)
		return;
	if (options->is_compiler_shim)
		history_open(history, recipe_signature(options->command), true);
	else
		history_open(history, hash_command(options->command, physical_directory()), false);
}

static uint32_t average(uint32_t earlier, uint32_t sample)
{
	return (uint32_t)(((uint64_t)earlier * BUILD_HISTORY_WEIGHT + sample) / (BUILD_HISTORY_WEIGHT + 1));
}

static struct history_entry add_success(const struct history *history, const struct outcome *outcome)
{
	struct history_entry entry = history->entry;
	uint32_t cpu_ms = clamp_ms(outcome->cpu_ms);
	bool is_averaged = history->is_build && entry.state == HISTORY_MEASURED;
	entry.state = HISTORY_MEASURED;
	entry.run_ms = outcome->run_ms;
	entry.cpu_ms = is_averaged ? average(entry.cpu_ms, cpu_ms) : cpu_ms;
	if (outcome->measurement == MEASURED_LOCALLY)
		entry.system_ms = outcome->system_ms;
	if (outcome->measurement == MEASURED_REMOTELY) {
		entry.first_trips = outcome->first_trips;
		entry.repeat_trips = outcome->repeat_trips;
	}
	return entry;
}

static bool is_close(uint32_t one_ms, uint32_t other_ms)
{
	return one_ms > other_ms ? one_ms - other_ms <= NOISE_MS : other_ms - one_ms <= NOISE_MS;
}

static bool is_similar(const struct history_entry *one, const struct history_entry *other)
{
	return one->state == other->state && is_close(one->run_ms, other->run_ms) &&
	       is_close(one->cpu_ms, other->cpu_ms) && one->first_trips == other->first_trips &&
	       one->repeat_trips == other->repeat_trips;
}

void record_run(struct history *history, const struct outcome *outcome)
{
	if (history->path[0] == '\0')
		return;
	if (history->is_build)
		history_reload(history);
	struct history_entry entry = history->entry;
	bool is_success = outcome->kind == OUTCOME_EXITED && outcome->value == 0;
	if (entry.state == HISTORY_PINNED || entry.state == HISTORY_RECURSIVE)
		return;
	/* For a build, the CPU time is enough. */
	if (is_success && (outcome->measurement != MEASURED_NOWHERE || history->is_build))
		entry = add_success(history, outcome);
	else if (entry.state == HISTORY_MEASURING)
		entry.state = HISTORY_EMPTY;
	else if (entry.state == HISTORY_MEASURED && outcome->run_ms > entry.run_ms)
		entry.run_ms = outcome->run_ms;
	if (is_similar(&entry, &history->entry))
		return;
	history->entry = entry;
	history_write(history);
}
