/*
 * Manages the inotify(7) watches of all filesystems, and passes each event to the worker that owns the watch.
 * Events are numbered, so that a control command can wait until all earlier ones have been handled.
 */
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "server/runtime/filesystem.h"

enum {
	WATCH_MASK = IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVED_FROM |
	             IN_MOVED_TO | IN_MASK_ADD,
	READ_BYTES = 64 * 1024,
	/* An event with the longest name and its padding. FUSE allows names beyond NAME_MAX. */
	EVENT_BYTES_MAX = 2 * sizeof(struct inotify_event) + PATH_MAX,
	/* If a blocked worker accumulates this many bytes of events, they are replaced by IN_Q_OVERFLOW. */
	QUEUED_BYTES_MAX = 4 * 1024 * 1024,
};

/*
 * Takes the watch away from another path of the same file, if that path has only been listed. Listing a parent
 * directory must not keep a bind mount of one of its entries from being cached.
 */
static bool take_over_watch(struct filesystem *fs, int watch)
{
	struct inode *other = map_get(&fs->inodes.by_watch, (uint64_t)watch);
	if (other == NULL || !other->is_in_directory_cache || other->mount != NULL ||
	    other->children != NULL || other->listed_views != 0 ||
	    !(other->is_watch_passive || S_ISDIR(other->cached_attributes.stx_mode)))
		return false;
	evict_file_watch(fs, other);
	return true;
}

void report_opens(struct filesystem *fs, const char *path)
{
	inotify_add_watch(fs->server->watches.inotify, path, WATCH_MASK | IN_OPEN);
}

int add_watch(struct filesystem *fs, const char *path, bool reports_opens)
{
	struct watches *watches = &fs->server->watches;
	int watch = inotify_add_watch(watches->inotify, path, WATCH_MASK | (reports_opens ? IN_OPEN : 0));
	if (watch < 0)
		return -1;
	if (take_over_watch(fs, watch))
		return add_watch(fs, path, reports_opens);
	pthread_mutex_lock(&fs->server->lock);
	/*
	 * If a directory is mounted twice, it has two inodes, and inotify returns the same watch descriptor for
	 * both. Only the first inode can use that descriptor.
	 */
	bool is_new = map_get(&watches->owners, (uint64_t)watch) == NULL;
	if (is_new) {
		map_put(&watches->owners, (uint64_t)watch, fs);
		fs->mailbox.watch_count += 1;
	}
	pthread_mutex_unlock(&fs->server->lock);
	return is_new ? watch : -1;
}

void remove_watch(struct filesystem *fs, int watch)
{
	inotify_rm_watch(fs->server->watches.inotify, watch);
	pthread_mutex_lock(&fs->server->lock);
	map_put(&fs->server->watches.owners, (uint64_t)watch, NULL);
	fs->mailbox.watch_count -= 1;
	pthread_mutex_unlock(&fs->server->lock);
}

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
	struct mailbox *mailbox = &fs->mailbox;
	/* An open changes nothing, and happens even on a frozen disk, so no command waits for it. */
	uint64_t number = mask == IN_OPEN ? 0 : ++fs->server->watches.event_count;
	if (mask == IN_OPEN)
		fs->writer_check.is_needed = true;
	if (buffer_length(&mailbox->events) == 0)
		wake_worker(fs);
	if (mailbox->first_queued_event == 0)
		mailbox->first_queued_event = number;
	if (mailbox->oldest_event == 0)
		mailbox->oldest_event = number;
	bool is_dispensable = !(mask & (IN_IGNORED | PATH_REMOUNTED | PATH_COVERED | GRANT_REVOKED));
	if (is_dispensable && buffer_length(&mailbox->events) > QUEUED_BYTES_MAX)
		mailbox->has_dropped_events = true;
	else
		append_event(&mailbox->events, watch, mask, name);
}

static void distribute_event(struct server *server, const struct inotify_event *event)
{
	struct filesystem *owner = map_get(&server->watches.owners, (uint64_t)event->wd);
	if (event->mask & IN_Q_OVERFLOW) {
		for (size_t i = 0; i < server->filesystem_count; i += 1)
			if (server->filesystems[i]->mailbox.watch_count > 0)
				queue_event(server->filesystems[i], -1, IN_Q_OVERFLOW, NULL);
	} else if (owner != NULL && event->mask & IN_UNMOUNT) {
		retire_filesystem(owner);
	} else if (owner != NULL) {
		queue_event(owner, event->wd, event->mask, event->len > 0 ? event->name : NULL);
	}
}

/* Reading and queuing happen under one lock, so that an empty inotify queue means that no event is in transit. */
static void distribute_events_locked(struct server *server)
{
	_Alignas(struct inotify_event) char bytes[READ_BYTES];
	ssize_t length;
	/* A read that leaves room for another event has emptied the queue. */
	do {
		length = read(server->watches.inotify, bytes, sizeof bytes);
		for (ssize_t offset = 0; offset < length;) {
			const struct inotify_event *event = (const void *)(bytes + offset);
			distribute_event(server, event);
			offset += (ssize_t)(sizeof *event + event->len);
		}
	} while (length > READ_BYTES - EVENT_BYTES_MAX);
}

void distribute_events(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	distribute_events_locked(server);
	pthread_mutex_unlock(&server->lock);
}

struct buffer take_events(struct filesystem *fs)
{
	struct mailbox *mailbox = &fs->mailbox;
	pthread_mutex_lock(&fs->server->lock);
	if (mailbox->watch_count > 0)
		distribute_events_locked(fs->server);
	if (mailbox->has_dropped_events)
		append_event(&mailbox->events, -1, IN_Q_OVERFLOW, NULL);
	mailbox->has_dropped_events = false;
	struct buffer events = mailbox->events;
	mailbox->events = (struct buffer){0};
	mailbox->first_queued_event = 0;
	pthread_mutex_unlock(&fs->server->lock);
	return events;
}

void finish_events(struct filesystem *fs)
{
	struct mailbox *mailbox = &fs->mailbox;
	pthread_mutex_lock(&fs->server->lock);
	if (mailbox->oldest_event != 0 && (fs->server->has_barriers || fs->server->lock_responses != NULL))
		wake_main_thread(fs->server);
	mailbox->oldest_event = mailbox->first_queued_event;
	/* Most opens turn out to be the file server's own. */
	if (buffer_length(&mailbox->events) == 0 && fs->suspects.count == 0)
		fs->writer_check.is_needed = false;
	pthread_mutex_unlock(&fs->server->lock);
}

bool are_events_handled(const struct server *server, uint64_t count)
{
	for (size_t i = 0; i < server->filesystem_count; i += 1) {
		uint64_t oldest = server->filesystems[i]->mailbox.oldest_event;
		if (oldest != 0 && oldest <= count)
			return false;
	}
	return true;
}
