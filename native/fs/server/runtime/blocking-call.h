/* System calls during which a stand-in thread may act for the worker (coherence/stand-in.c). */
#ifndef DSH_SERVER_BLOCKING_CALL_H
#define DSH_SERVER_BLOCKING_CALL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

/* A worker's current BLOCKING_CALL. */
struct blocking_call {
	/* When the worker entered the call, or 0. It cannot leave while a stand-in holds the lock. */
	_Atomic int64_t start_ms;
	pthread_mutex_t lock;
	atomic_bool has_stand_in;
};

/*
 * Evaluates a call that modifies the disk, and so may block on a frozen filesystem. Meanwhile, another thread may
 * handle local changes, which frees dentries but neither frees inodes nor closes their descriptors.
 */
#define BLOCKING_CALL(fs, call) \
	(begin_blocking_call(fs->blocking_call), end_blocking_call(fs->blocking_call, call))

/* Marks the start of a BLOCKING_CALL, from which on a stand-in may act for the worker. */
void begin_blocking_call(struct blocking_call *blocking_call);
/* Ends a BLOCKING_CALL, after waiting for any stand-in. Returns `result` and preserves errno. */
int end_blocking_call(struct blocking_call *blocking_call, int result);

#endif
