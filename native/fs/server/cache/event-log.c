/* Fills the event log under the group's lock, and reads it without. */
#include "event-log.h"

#include <limits.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

enum {
	/* Room for eight times as many events as the kernel queues by default, because idle members read seldom. */
	LOG_BYTES = 4 * 1024 * 1024,
	CHUNK_BYTES = 64 * 1024,
	/* The size of an event with the longest name and its padding. FUSE allows names beyond NAME_MAX. */
	EVENT_BYTES_MAX = 2 * sizeof(struct inotify_event) + PATH_MAX,
};

struct event_log {
	/* The number of bytes that have ever been logged. */
	_Atomic uint64_t end;
	/* True while a member has events that are neither in the kernel's queue nor in the log. */
	atomic_bool is_filling;
	char bytes[LOG_BYTES];
};

_Static_assert(sizeof(struct event_log) <= GROUP_PART_BYTES_MAX, "the log must fit into its part");

static const struct inotify_event overflow = {.wd = -1, .mask = IN_Q_OVERFLOW};

uint64_t get_log_end(const struct watch_group *group)
{
	return group->log->end;
}

static void append(struct event_log *log, const void *events, size_t length)
{
	uint64_t end = log->end;
	size_t offset = end % LOG_BYTES, first = MIN(length, LOG_BYTES - offset);
	memcpy(log->bytes + offset, events, first);
	memcpy(log->bytes, (const char *)events + first, length - first);
	log->end = end + length;
}

/* Returns once every event that the kernel has queued so far is in the log. */
static void fill(struct watch_group *group, char chunk[CHUNK_BYTES])
{
	struct event_log *log = group->log;
	int queued_bytes = 0;
	/* The order matters: a member that has emptied the queue has set the flag before. */
	if (group->inotify < 0 ||
	    (ioctl(group->inotify, FIONREAD, &queued_bytes) == 0 && queued_bytes == 0 && !log->is_filling))
		return;

	lock_watch_group(group);
	uint64_t start = log->end;
	bool has_member_died = atomic_exchange(&log->is_filling, true);
	if (has_member_died)
		append(log, &overflow, sizeof overflow);
	ssize_t length;
	/* A read that leaves room for another event has emptied the queue. */
	do {
		length = read(group->inotify, chunk, CHUNK_BYTES);
		append(log, chunk, (size_t)MAX(length, 0));
	} while (length > CHUNK_BYTES - EVENT_BYTES_MAX);
	log->is_filling = false;
	bool has_news = log->end != start;
	unlock_watch_group(group);
	if (has_news && group->bell >= 0)
		eventfd_write(group->bell, 1);
}

/* Copies a part of the log. Returns false if it has been overwritten, or may be at this moment. */
static bool copy_chunk(const struct event_log *log, uint64_t position, char *chunk, size_t length)
{
	size_t offset = position % LOG_BYTES, first = MIN(length, LOG_BYTES - offset);
	memcpy(chunk, log->bytes + offset, first);
	memcpy(chunk + first, log->bytes, length - first);
	atomic_thread_fence(memory_order_acquire);
	return log->end - position <= LOG_BYTES - CHUNK_BYTES;
}

/* Handles the complete and well-formed events at the start of a chunk, and returns their size. */
static size_t handle_chunk(const char *chunk, size_t length, event_handler *handle, void *context)
{
	size_t offset = 0;
	while (length - offset >= sizeof overflow) {
		const struct inotify_event *event = (const void *)(chunk + offset);
		if (event->len > length - offset - sizeof *event || event->len % sizeof *event != 0 ||
		    (event->len > 0 && event->name[event->len - 1] != '\0'))
			break;
		handle(context, event);
		offset += sizeof *event + event->len;
	}
	return offset;
}

void read_event_log(struct watch_group *group, uint64_t *position, event_handler *handle, void *context)
{
	_Alignas(struct inotify_event) char chunk[CHUNK_BYTES];
	fill(group, chunk);
	for (uint64_t end = group->log->end; *position != end;) {
		size_t length = (size_t)MIN(end - *position, CHUNK_BYTES);
		bool is_intact = copy_chunk(group->log, *position, chunk, length);
		size_t handled_bytes = is_intact ? handle_chunk(chunk, length, handle, context) : 0;
		*position = handled_bytes > 0 ? *position + handled_bytes : end;
		if (handled_bytes == 0)
			handle(context, &overflow);
	}
}
