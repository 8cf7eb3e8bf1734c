/* Reads the inotify(7) instance, and passes each event to the worker that owns the watch. */
#include "inotify-reader.h"

#include <limits.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "server/cache/event-queue.h"
#include "server/tree/mounts.h"

enum {
	READ_BYTES = 64 * 1024,
	/* The size of an event with the longest name and its padding. FUSE allows names beyond NAME_MAX. */
	EVENT_BYTES_MAX = 2 * sizeof(struct inotify_event) + PATH_MAX,
};

static void distribute_event(struct server *server, const struct inotify_event *event)
{
	struct filesystem *owner = map_get(&server->inotify->owners, (uint64_t)event->wd);
	if (event->mask & IN_Q_OVERFLOW) {
		for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next)
			if (fs->events->watch_count > 0)
				queue_event(fs, -1, IN_Q_OVERFLOW, NULL);
	} else if (owner != NULL && event->mask & IN_UNMOUNT) {
		retire_filesystem(owner);
	} else if (owner != NULL) {
		queue_event(owner, event->wd, event->mask, event->len > 0 ? event->name : NULL);
	}
}

/*
 * Reads the pending inotify events, and queues them for their workers. Reading and queuing happen under one lock, so
 * that an empty inotify queue means that no event is in transit.
 */
static void distribute_events_locked(struct server *server)
{
	_Alignas(struct inotify_event) char bytes[READ_BYTES];
	ssize_t length;
	/* A read that leaves room for another event has emptied the queue. */
	do {
		length = read(server->inotify->descriptor, bytes, sizeof bytes);
		for (ssize_t offset = 0; offset < length;) {
			const struct inotify_event *event = (const void *)(bytes + offset);
			distribute_event(server, event);
			offset += (ssize_t)(sizeof *event + event->len);
		}
	} while (length > READ_BYTES - EVENT_BYTES_MAX);
}

uint64_t distribute_events(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	distribute_events_locked(server);
	uint64_t count = server->inotify->event_count;
	pthread_mutex_unlock(&server->lock);
	return count;
}

struct buffer take_events(struct filesystem *fs)
{
	pthread_mutex_lock(&fs->server->lock);
	if (fs->events->watch_count > 0)
		distribute_events_locked(fs->server);
	struct buffer events = dequeue_events(fs);
	pthread_mutex_unlock(&fs->server->lock);
	return events;
}
