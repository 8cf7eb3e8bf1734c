/*
 * Classifies recipe commands by their cost, which is the CPU time that the runtime history has recorded for their
 * signature (see history/signature.h).
 */
#ifndef DSH_RECIPE_COSTS_H
#define DSH_RECIPE_COSTS_H

#include "history/history-table.h"

/* The expected cost of a recipe command. */
enum recipe_cost {
	/* Unknown, or due to be measured again. */
	COST_UNKNOWN,
	/*
	 * The command runs locally. Either dispatching it would cost the local node as much as running it, or
	 * its signature is pinned to the local node (see recipe_cost_pin_local).
	 */
	COST_SHORT,
	/* Worth running on another node, at least on a fast link. */
	COST_LONG,
};

/* Returns the expected cost of a command with this signature. Waits briefly if its first measurement is running. */
enum recipe_cost recipe_cost(struct history *history);
/*
 * Records that the first measurement of this signature has started. Does nothing if the signature already has
 * a cost. If the first measurement does not finish soon, other commands with this signature count as
 * COST_LONG.
 */
void recipe_cost_start_measurement(struct history *history);
/*
 * Makes commands with this signature run on the local node for a day, whatever their cost. Use it for a command
 * that calls `make` or leaves a background process running.
 */
void recipe_cost_pin_local(struct history *history);

#endif
