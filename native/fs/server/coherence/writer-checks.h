/* Invalidates the files that may be changing through a mapping, before a command starts or gets a lock. */
#ifndef DSH_SERVER_WRITER_CHECKS_H
#define DSH_SERVER_WRITER_CHECKS_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* The progress of a worker's checks for other writers. */
struct writer_check {
	/* The numbers of the latest check that the main thread has requested, and that the worker has completed. */
	uint64_t requested;
	_Atomic uint64_t completed;
	/* The time after which commands stop waiting for the next check. */
	_Atomic int64_t deadline_ms;
};

/* Invalidates the inode if another process may be changing the file through a mapping. */
void invalidate_if_being_written(struct filesystem *fs, struct inode *inode);
/*
 * Asks the workers to invalidate the files that other processes have open for writing. `check` numbers the calls,
 * starting at 1.
 */
void start_writer_checks(struct server *server, uint64_t check);
/* Returns true if every worker has done so, except those that have missed a deadline. */
bool are_writers_checked(struct server *server, uint64_t check);

#endif
