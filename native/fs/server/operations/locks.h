/* The handler for file locks, and the ways in which a lock or a blocked request ends. */
#ifndef DSH_SERVER_LOCKS_H
#define DSH_SERVER_LOCKS_H

#include "request.h"

/*
 * The file locks of remote commands. They are taken on the local node, so they also conflict with the locks of
 * local processes and of other nodes.
 */
struct locks {
	struct lock_owner *owners;
	/* Blocked requests, in order of arrival. */
	struct lock_waiter *waiters;
	/* The remote directory handles that have been used for locking, by ID (directory-flock.c). */
	struct map directories;
	/* The last request that was interrupted before it arrived here (route.c). */
	uint64_t early_interrupt;
};

/* Handles GETLK, SETLK and SETLKW. */
int do_lock(struct filesystem *fs, struct request *request, const struct fuse_lk_in *in);
/* Releases a lock owner's locks on a file, because the owner has closed the file. */
void drop_locks(struct filesystem *fs, uint64_t nodeid, uint64_t owner);
/*
 * Releases the locks that were taken through a file handle. This is needed for a read-only handle, because the
 * file server learns only from the RELEASE request that such a handle was closed.
 */
void drop_handle_locks(struct filesystem *fs, uint64_t handle);
/* Takes the locks away from fenced commands, and releases them unless the fence keeps files. */
void release_fenced_locks(struct filesystem *fs);
/* Retries all blocked lock requests. Polling is necessary because no event signals that a lock was released. */
void retry_locks(struct filesystem *fs);
/* Returns the poll(2) timeout until the next retry, or -1 if no request is blocked. */
int lock_retry_timeout_ms(const struct filesystem *fs);
/* Fails the blocked lock request `unique` with EINTR, because the remote process was interrupted. */
void interrupt_lock_request(struct filesystem *fs, uint64_t unique);

#endif
