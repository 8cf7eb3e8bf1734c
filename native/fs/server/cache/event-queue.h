/*
 * The local changes that a worker has yet to handle. Events are numbered, so that a control command or a lock can
 * wait until all earlier ones have been handled. The server's lock guards both structures.
 */
#ifndef DSH_SERVER_EVENT_QUEUE_H
#define DSH_SERVER_EVENT_QUEUE_H

#include "buffer.h"
#include "map.h"
#include "server/runtime/filesystem.h"

/* This server's view of the inotify(7) instance of its group (watch-group.h). */
struct inotify_instance {
	/* The position of the next event in the group's log. */
	uint64_t log_position;
	/* The watch descriptors that belong to directories. */
	struct map directories;
	/* The struct filesystem that owns each watch descriptor. */
	struct map owners;
	/* The number of events that have been queued for workers. */
	uint64_t event_count;
};

/* The events of one filesystem. */
struct event_queue {
	/* The events that the worker has not picked up, as a sequence of struct inotify_event. */
	struct buffer events;
	/* The number of the oldest event that the worker has not finished handling, or 0. */
	uint64_t oldest_event;
	/* The number of the first numbered event in `events`, or 0. */
	uint64_t first_queued_event;
	/* True if `events` was full, and events were lost. */
	bool has_dropped_events;
	/* The number of watches that feed the queue. */
	size_t watch_count;
	/* True if another process may have opened a cached file (coherence/writer-checks.h). It needs no lock. */
	atomic_bool needs_writer_check;
};

/*
 * The values that stand in for an inotify mask in an event that names a path, not a directory entry. The event's `wd`
 * is the lower part of a mount's nodeid, and its `name` is a path below that mount, with a leading slash.
 */
enum path_event {
	/* Something was mounted or unmounted at the path. */
	PATH_REMOUNTED = 1 << 16,
	/* A synthetic mount point now covers the path (mount-points.c). */
	PATH_COVERED = 1 << 17,
	/* A rule of the export policy was removed (policy-control.c). This event has no path. */
	GRANT_REVOKED = 1 << 18,
};

/* Queues an event for the worker. `name` may be NULL. The caller must hold the server's lock. */
void queue_event(struct filesystem *fs, int watch, uint32_t mask, const char *name);
/* Empties the queue, and returns its events. The caller must hold the server's lock. */
struct buffer dequeue_events(struct filesystem *fs);
/* Marks the events that the worker took last as handled. `has_suspects` says that files may have other writers. */
void finish_events(struct filesystem *fs, bool has_suspects);
/* Returns true if the workers have handled the first `count` events. The caller must hold the lock. */
bool are_events_handled(const struct server *server, uint64_t count);

#endif
