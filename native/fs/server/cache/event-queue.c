/* Queues events for workers, and tracks which of them have been handled. */
#include "event-queue.h"

#include <string.h>
#include <sys/inotify.h>

#include "server/runtime/mailbox.h"

/* The most bytes of events that a blocked worker may accumulate. Beyond that, they are replaced by IN_Q_OVERFLOW. */
enum { QUEUED_BYTES_MAX = 4 * 1024 * 1024 };

static void append_event(struct buffer *events, int watch, uint32_t mask, const char *name)
{
	size_t name_bytes = name == NULL ? 0 : strlen(name) + 1;
	struct inotify_event event = {.wd = watch, .mask = mask, .len = (uint32_t)(name_bytes + 3) & ~3u};
	buffer_append(events, &event, sizeof event);
	buffer_append(events, name, name_bytes);
	buffer_append(events, "\0\0\0", event.len - name_bytes);
}

void queue_event(struct filesystem *fs, int watch, uint32_t mask, const char *name)
{
	struct event_queue *queue = fs->events;
	/* An open changes nothing, and happens even on a frozen disk, so no command waits for it. */
	uint64_t number = mask == IN_OPEN ? 0 : ++fs->server->inotify->event_count;
	if (mask == IN_OPEN)
		queue->needs_writer_check = true;
	if (!fs->mailbox->has_events)
		wake_worker(fs);
	fs->mailbox->has_events = true;
	if (queue->first_queued_event == 0)
		queue->first_queued_event = number;
	if (queue->oldest_event == 0)
		queue->oldest_event = number;
	bool is_dispensable = !(mask & (IN_IGNORED | PATH_REMOUNTED | PATH_COVERED | GRANT_REVOKED));
	if (is_dispensable && buffer_length(&queue->events) > QUEUED_BYTES_MAX)
		queue->has_dropped_events = true;
	else
		append_event(&queue->events, watch, mask, name);
}

struct buffer dequeue_events(struct filesystem *fs)
{
	struct event_queue *queue = fs->events;
	if (queue->has_dropped_events)
		append_event(&queue->events, -1, IN_Q_OVERFLOW, NULL);
	queue->has_dropped_events = false;
	struct buffer events = queue->events;
	queue->events = (struct buffer){0};
	queue->first_queued_event = 0;
	fs->mailbox->has_events = false;
	return events;
}

void finish_events(struct filesystem *fs, bool has_suspects)
{
	struct event_queue *queue = fs->events;
	pthread_mutex_lock(&fs->server->lock);
	if (queue->oldest_event != 0 && (fs->server->has_barriers || fs->server->lock_responses != NULL))
		wake_main_thread(fs->server);
	queue->oldest_event = queue->first_queued_event;
	/* Most opens turn out to be the file server's own. */
	if (buffer_length(&queue->events) == 0 && !has_suspects)
		queue->needs_writer_check = false;
	pthread_mutex_unlock(&fs->server->lock);
}

bool are_events_handled(const struct server *server, uint64_t count)
{
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next) {
		uint64_t oldest = fs->events->oldest_event;
		if (oldest != 0 && oldest <= count)
			return false;
	}
	return true;
}
