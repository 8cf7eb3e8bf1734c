/* Reads the inotify(7) instance, and passes each event to the worker that owns the watch. */
#include "inotify-reader.h"

#include "server/cache/event-log.h"
#include "server/cache/event-queue.h"
#include "server/cache/watch-budget.h"
#include "server/tree/mounts.h"

static void distribute_event(void *context, const struct inotify_event *event)
{
	struct server *server = context;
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
 * that no event is in transit for a thread that holds it.
 */
static void distribute_events_locked(struct server *server)
{
	read_event_log(server->watch_budget->group, &server->inotify->log_position, distribute_event, server);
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
	/* Even without a watch, because the next one may be another member's, whose past events are of no concern. */
	distribute_events_locked(fs->server);
	struct buffer events = dequeue_events(fs);
	pthread_mutex_unlock(&fs->server->lock);
	return events;
}
