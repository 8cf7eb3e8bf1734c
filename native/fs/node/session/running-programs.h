/* Stops the processes whose program has been overwritten. */
#ifndef DSH_RUNNING_PROGRAMS_H
#define DSH_RUNNING_PROGRAMS_H

#include "node/kernel/connections.h"
#include "node/requests/command-lookup.h"
#include "wire/wire.h"

/* The thread that finds and kills the processes of changed programs. */
struct program_searcher {
	const struct connections *connections;
	const struct command_lookup *commands;
	struct wire *wire;
	/* The queue of searches, whose descriptor is the node's /proc. */
	struct task_queue queue;
	/* The number of unfinished searches. */
	size_t search_count;
};

/* Handles MESSAGE_PROGRAM_CHANGED. Waits briefly for the search for processes, so that they are killed at once. */
void stop_changed_program(struct program_searcher *searcher, const struct changed_program *program,
                          size_t length);

#endif
