/*
 * How the supervisor checks a command's files. Before the command, they must be as the client sees
 * them. After it, the client is told which have changed. All calls to a file system run in a
 * thread, because one that hangs must not block the supervisor.
 */
#ifndef DSH_FILE_CHECK_H
#define DSH_FILE_CHECK_H

#include <stdbool.h>
#include <stdint.h>

#include "coherence-barrier.h"
#include "buffer.h"
#include "command.h"
#include "frame.h"
#include "change-tracker.h"
#include "worker.h"

struct file_check {
	const struct command *command;
	struct barrier barrier;
	struct observer observer;
	struct worker worker;
	/* The result of the check before the command. */
	bool is_settled;
	struct failure failure;
	/* The result of the check after it. */
	struct buffer reports;
	/* The newest ctime that the file server has set (change-tracker.h); 0: not known. */
	uint64_t stamp_ns;
};

/*
 * Starts to wait until the files are as the client sees them. `check` must be zero: it has room for many files, and
 * each page that is written costs time. Returns false if that fails; see errno.
 */
bool file_check_open(struct file_check *check, const struct command *command);
/* Call it when the command was started: observes its changes to files from now on. */
void file_check_observe(struct file_check *check);
/* Call it when the command has ended: starts to collect its changes. False: they were not observed. */
bool file_check_collect(struct file_check *check);

#endif
