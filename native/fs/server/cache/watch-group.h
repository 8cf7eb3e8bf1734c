/*
 * The _watch group_: the file servers of one agent, which share one inotify(7) instance. A user may have only 128
 * instances, and the kernel gives all members the same watch for the same file. So a further node costs neither an
 * instance nor, for the files that others use too, a watch.
 *
 * The agent creates the descriptors (src/agent/filesystem/session/shared-descriptors.ts). A server that gets none
 * forms a group of its own. Nothing in the shared memory is used as a pointer, or as an index without a check.
 *
 * Members lock the group only briefly, but one that is stopped at that moment delays the others.
 * The watches of a member that crashes stay until its group ends, so the agent starts a new group
 * for later servers.
 */
#ifndef DSH_SERVER_WATCH_GROUP_H
#define DSH_SERVER_WATCH_GROUP_H

#include <pthread.h>
#include <stdbool.h>

/* This server's connection to its group. */
struct watch_group {
	/* Excludes the other threads, because the lock on `memory` belongs to the whole process. */
	pthread_mutex_t lock;
	/* The file with the shared state, or -1 in a group of one. */
	int memory;
	/* The inotify instance, or -1 while none is available. The remote kernel may then cache nothing. */
	int inotify;
	/* An eventfd(2) that is written whenever a member has taken events from the instance, or -1. */
	int bell;
	/* The group's descriptor for the ledger (runtime/ledger.h), or -1. */
	int ledger;

	/* The shared state of the modules. It starts as zeros. */
	struct event_log *log;
	struct holder_table *holders;
	struct group_usage *usage;
};

/* The most bytes that each part of the shared state may have. Pages that are never used cost nothing. */
enum { GROUP_PART_BYTES_MAX = 16 * 1024 * 1024 };

/* Takes the agent's descriptors, if it has passed them. Call it before opening any file. Returns 0 or an errno value. */
int join_watch_group(struct watch_group *group);
/* Locks the shared state. The kernel releases the lock of a member that dies. */
void lock_watch_group(struct watch_group *group);
void unlock_watch_group(struct watch_group *group);

#endif
