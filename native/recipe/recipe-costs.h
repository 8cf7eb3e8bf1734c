/*
 * Classifies recipe commands by their cost, which is the CPU time that the runtime history has recorded for their
 * signature (see recipe/signature.h) in the same project.
 */
#ifndef DSH_RECIPE_COSTS_H
#define DSH_RECIPE_COSTS_H

#include "build-context.h"
#include "history-table.h"

/* The expected cost of a recipe command. */
enum recipe_cost {
	/* The command runs locally, and is measured. It is new, or it waits rather than computes. */
	COST_UNKNOWN,
	/* Dispatching the command would cost the local node as much as running it. */
	COST_SHORT,
	/* The command is worth running on another node, at least on a fast link. */
	COST_LONG,
	/* The command starts a build tool or dsh. It runs locally and unthrottled, to share the jobserver. */
	COST_RECURSIVE,
};

/* What a command's words say about it. */
struct recipe_traits {
	bool is_recursive;
	bool uses_sccache;
	bool is_compilation;
};

/* Returns the traits of a command. */
struct recipe_traits find_recipe_traits(char *const argv[]);
/* Returns a command's key in the runtime history. */
uint64_t recipe_key(const struct build_context *context, char *const argv[], char *const environment[]);
/* Returns the expected cost of a command. */
enum recipe_cost recipe_cost(const struct history_entry *entry, struct recipe_traits traits);
/*
 * Waits briefly if the first measurement of this signature is running. Otherwise all the commands that `make -j`
 * starts at once would count as long.
 */
void await_first_measurement(struct history *history);
/* Adds a run to the history, unless it has failed and so may have ended early. `run_ms` is 0 if unknown. */
void record_run(struct history *history, bool has_succeeded, uint64_t cpu_ms, uint32_t run_ms);

#endif
