/* Interprets and marks a recipe command's entry in the runtime history. */
#include "recipe-costs.h"

#include <poll.h>
#include <unistd.h>

#include "clock.h"

enum {
	/*
	 * A command that takes at least this much CPU time is worth running remotely. For comparison,
	 * dispatching a command costs the local node 2 to 5 ms of CPU time, and also adds overhead on the
	 * remote node. A distant node needs more (src/core/placement/short-commands.ts).
	 */
	LONG_COST_MS_MIN = 20,
	/*
	 * If the first measurement of a signature is still running after this time, commands with that
	 * signature count as COST_LONG.
	 */
	MEASUREMENT_AGE_MS_MAX = 20,
	MEASUREMENT_POLL_MS = 2,
	/* The history outlives reboots, and neither a pin nor a killed measurement should last forever. */
	MARK_AGE_MS_MAX = 24 * 60 * 60 * 1000,
	/* One in this many short commands is measured again. */
	REMEASURE_ONE_IN = 32,
};

static uint32_t mark_age_ms(const struct history_entry *entry)
{
	return (uint32_t)now_ms() - entry->marked_ms;
}

static enum history_state current_state(const struct history_entry *entry)
{
	bool is_marked = entry->state == HISTORY_MEASURING || entry->state == HISTORY_PINNED;
	return is_marked && mark_age_ms(entry) > MARK_AGE_MS_MAX ? HISTORY_EMPTY : entry->state;
}

/* Without this wait, all the commands that `make -j` starts at once would run locally, past the build throttle. */
static void await_first_measurement(struct history *history)
{
	while (history->entry.state == HISTORY_MEASURING &&
	       mark_age_ms(&history->entry) < MEASUREMENT_AGE_MS_MAX) {
		poll(NULL, 0, MEASUREMENT_POLL_MS);
		history_reload(history);
	}
}

enum recipe_cost recipe_cost(struct history *history)
{
	const struct history_entry *entry = &history->entry;
	await_first_measurement(history);
	switch (current_state(entry)) {
	case HISTORY_PINNED:
		return COST_SHORT;
	case HISTORY_MEASURING:
		return COST_LONG;
	case HISTORY_MEASURED:
		if (entry->cpu_ms >= LONG_COST_MS_MIN)
			return COST_LONG;
		return getpid() % REMEASURE_ONE_IN == 0 ? COST_UNKNOWN : COST_SHORT;
	default:
		return COST_UNKNOWN;
	}
}

static void mark(struct history *history, enum history_state state)
{
	history->entry.state = state;
	history->entry.marked_ms = (uint32_t)now_ms();
	history_write(history);
}

void recipe_cost_start_measurement(struct history *history)
{
	history_reload(history);
	if (current_state(&history->entry) == HISTORY_EMPTY)
		mark(history, HISTORY_MEASURING);
}

void recipe_cost_pin_local(struct history *history)
{
	mark(history, HISTORY_PINNED);
}
