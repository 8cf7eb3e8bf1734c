/*
 * The supervisor's side of the coherence barrier. Before the command, the supervisor waits until this node sees
 * the same file versions as the client. After the command, the supervisor tells the client which files have
 * changed. All filesystem calls run in a thread, so that a hung filesystem cannot block the supervisor.
 */
#ifndef DSH_COHERENCE_CHECK_H
#define DSH_COHERENCE_CHECK_H

#include <stdbool.h>
#include <stdint.h>

#include "coherence-barrier.h"
#include "buffer.h"
#include "command/command.h"
#include "frame.h"
#include "change-tracker.h"
#include "worker.h"

/* The state of the coherence barrier and of change tracking, for one command. */
struct coherence_check {
	const struct command *command;
	struct barrier barrier;
	struct change_tracker tracker;
	struct worker worker;
	/* Why the barrier that precedes the command has failed. The reason stays 0 if it passes. */
	struct failure failure;
	/* One encoded snapshot of attributes (file-report.h) for each file that the command changed. */
	struct buffer reports;
	/* The newest ctime that the NFS server has set (change-tracker.h), or 0 if unknown. */
	uint64_t newest_ctime_ns;
};

/*
 * Starts the barrier that precedes the command. Returns false and sets errno on failure. `check` must already
 * be zeroed. This function does not clear it, because the structure is large and writing to all of its pages
 * would be slow.
 */
bool coherence_check_start(struct coherence_check *check, const struct command *command);
/* Starts tracking file changes. Call it once the command has started. */
void coherence_check_start_tracking(struct coherence_check *check);
/*
 * Tells the thread to stop tracking and to write its reports to `check->reports`. Does not wait for the thread.
 * Call this function when the command has exited. Returns false if changes were not being tracked.
 */
bool coherence_check_stop_tracking(struct coherence_check *check);

#endif
