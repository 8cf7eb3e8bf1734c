/*
 * A per-user, per-node table of the costs of recipe commands. A command's cost is the CPU time that it takes.
 * The key is the command's signature, a hash that similar commands share (see recipe-signature.h).
 */
#ifndef DSH_RECIPE_COSTS_H
#define DSH_RECIPE_COSTS_H

#include <stdint.h>

/* A handle to one signature's entry in the table. */
struct recipe_cost_entry {
	int file;
	uint64_t signature;
};

/* The expected cost of a recipe command. */
enum recipe_cost {
	/* Unknown, or due to be measured again. */
	COST_UNKNOWN,
	/*
	 * The command runs locally. Either dispatching it would cost the local node as much as running it, or
	 * its signature is pinned to the local node (see recipe_cost_pin_local).
	 */
	COST_SHORT,
	/* Worth running on another node. */
	COST_LONG,
};

/* Opens or creates the table at `path`. On failure `file` is -1, and every cost is unknown. */
struct recipe_cost_entry recipe_cost_entry_open(const char *path, uint64_t signature);
/* Returns the expected cost of a command with this signature. */
enum recipe_cost recipe_cost(const struct recipe_cost_entry *handle);
/*
 * Records that the first measurement of this signature has started. Does nothing if the signature already has
 * an entry. If the first measurement does not finish soon, other commands with this signature count as
 * COST_LONG.
 */
void recipe_cost_start_measurement(const struct recipe_cost_entry *handle);
/* Adds a measurement to the signature's moving average. */
void recipe_cost_record(const struct recipe_cost_entry *handle, uint32_t cpu_ms);
/* Cancels a first measurement whose result would not be representative. */
void recipe_cost_cancel_measurement(const struct recipe_cost_entry *handle);
/*
 * Makes commands with this signature run on the local node whatever their cost. Use it for a command that calls
 * `make` or leaves a background process running.
 */
void recipe_cost_pin_local(const struct recipe_cost_entry *handle);

#endif
