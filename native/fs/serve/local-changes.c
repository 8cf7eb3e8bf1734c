/*
 * Detects local changes to files that the remote kernel has cached, and invalidates the cached data.
 *
 * An inotify(7) event gives a directory and a name. The file server then "revalidates" the file: it compares
 * the file's current status with the cached status. It cannot rely on the event alone, because the remote
 * node's own changes generate events too. An "epoch" is the time between two reads of the event queue.
 */
#include <errno.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "clock.h"
#include "mount-kind.h"
#include "server.h"

enum {
	WATCH_MASK = IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVED_FROM |
	             IN_MOVED_TO | IN_MASK_ADD,
	EVENT_BUFFER_BYTES = 64 * 1024,
	/*
	 * Events are batched for this long, because local programs change many files at once and each change
	 * would otherwise wake the file server.
	 */
	BATCH_MS = 2,
};

/*
 * Invalidates an inode after the inotify event `mask`, unless the remote node caused the event itself:
 *
 *   - If the remote node changed the file in this epoch, it may have caused the event. The inode is then
 *     invalidated only if its status differs from the cached status.
 *   - If the remote node did not change the file, a local process did. The inode is invalidated even if its
 *     timestamps are the same, because before Linux 6.13, timestamps have only millisecond resolution.
 *   - A close by a local process always invalidates the inode, because the cached status may already include
 *     that process's changes.
 */
static void invalidate_after_event(struct server *server, struct inode *inode, const struct statx *current,
                                   uint32_t mask)
{
	bool is_closed_by_other = (mask & IN_CLOSE_WRITE) != 0 && inode->close_epoch != server->epoch;
	if (inode->remote_change_epoch == server->epoch && !is_closed_by_other) {
		invalidate_if_changed(server, inode, current);
		return;
	}
	inode->cached_attributes = *current;
	invalidate_inode(server, inode);
}

/*
 * Closes an inode again if it was opened only for revalidation, because an open descriptor would prevent
 * unmounting its filesystem.
 */
static void close_unless_was_open(struct server *server, struct inode *inode, bool was_open)
{
	if (!was_open)
		inode_close_descriptor(&server->inodes, &inode->descriptor);
}

static void revalidate_inode(struct server *server, struct inode *inode, uint32_t mask)
{
	struct statx current;
	bool was_open = inode->descriptor >= 0;
	if (open_inode(server, inode) == 0 && stat_file(inode->descriptor, "", &current) == 0)
		invalidate_after_event(server, inode, &current, mask);
	close_unless_was_open(server, inode, was_open);
}

bool is_still_linked(const struct inode *inode)
{
	struct statx current;
	return inode->dentries != NULL ||
	       (inode->descriptor >= 0 && stat_file(inode->descriptor, "", &current) == 0 &&
	        current.stx_nlink > 0);
}

/*
 * Revalidates an inode that has gained or lost a hard link, and gives the inode its own watch. The watch on its
 * directory does not report changes that are made through a link in another directory.
 */
static void revalidate_hard_link(struct server *server, struct inode *inode)
{
	if (open_inode(server, inode) == 0)
		watch_inode(server, inode);
	revalidate_inode(server, inode, 0);
}

void drop_stale_dentry(struct server *server, struct dentry *entry)
{
	struct inode *inode = entry->inode;
	if (inode != NULL && inode->dentries == entry && entry->alias_next == NULL)
		report_replaced(server, inode);
	invalidate_dentry(server, entry->directory, entry->name);
	dentry_remove(&server->inodes, entry);
	if (inode != NULL && is_still_linked(inode))
		revalidate_hard_link(server, inode);
	else if (inode != NULL)
		inode_unhash(&server->inodes, inode);
}

/* Revalidates one name in `directory`, which must be open. */
static void revalidate_dentry(struct server *server, struct inode *directory, const char *name, uint32_t mask)
{
	struct dentry *entry = dentry_find(&server->inodes, directory, name);
	struct inode *inode = entry == NULL ? NULL : entry->inode;
	struct statx current;
	bool exists = stat_file(directory->descriptor, name, &current) == 0;
	if (inode != NULL && exists && is_same_file(&inode->cached_attributes, &current)) {
		invalidate_after_event(server, inode, &current, mask);
		return;
	}
	if (entry != NULL && (inode != NULL || exists))
		drop_stale_dentry(server, entry);
	struct inode *linked = exists ? inode_find_by_status(&server->inodes, &current) : NULL;
	if (linked != NULL)
		revalidate_hard_link(server, linked);
}

static bool is_replaced_directory(const struct inode *directory, const struct dentry *entry)
{
	struct statx current;
	const struct inode *inode = entry->inode;
	return inode != NULL && S_ISDIR(inode->cached_attributes.stx_mode) &&
	       (stat_file(directory->descriptor, entry->name, &current) != 0 ||
	        !is_same_file(&inode->cached_attributes, &current));
}

/*
 * Revalidates the cached names in `directory`. With `only_replaced_directories`, skips every name except those
 * of subdirectories that have been removed or replaced.
 */
static void revalidate_children(struct server *server, struct inode *directory,
                                bool only_replaced_directories)
{
	struct dentry *entry = directory->children;
	for (struct dentry *next; entry != NULL; entry = next) {
		next = entry->next;
		/* Each iteration may open another file, which can evict the directory's descriptor. */
		if (open_inode(server, directory) != 0)
			return;
		if (!only_replaced_directories || is_replaced_directory(directory, entry))
			revalidate_dentry(server, directory, entry->name, IN_CLOSE_WRITE);
	}
}

/*
 * Revalidates all watched inodes and their children. With `only_replaced_directories`, revalidates only the
 * subdirectories that have been removed or replaced.
 */
static void revalidate_all(struct server *server, bool only_replaced_directories)
{
	size_t cursor = 0;
	struct inode *directory;
	while ((directory = map_next(&server->inodes.by_watch, &cursor)) != NULL) {
		bool was_open = directory->descriptor >= 0;
		revalidate_children(server, directory, only_replaced_directories);
		if (!only_replaced_directories)
			revalidate_inode(server, directory, 0);
		close_unless_was_open(server, directory, was_open);
	}
}

void handle_mount_change(struct server *server)
{
	revalidate_all(server, true);
}

static void handle_event(struct server *server, const struct inotify_event *event)
{
	struct inode_table *table = &server->inodes;
	if (event->mask & IN_Q_OVERFLOW) {
		/* The event queue overflowed and events were lost, so revalidate everything. */
		revalidate_all(server, false);
		return;
	}
	struct inode *inode = map_get(&table->by_watch, (uint64_t)event->wd);
	if (inode == NULL)
		return;
	if (event->mask & IN_IGNORED) {
		map_put(&table->by_watch, (uint64_t)event->wd, NULL);
		inode->watch = -1;
		return;
	}
	bool was_open = inode->descriptor >= 0;
	/* Most events concern files that the remote node has not cached, such as another compiler's output. */
	bool may_affect_dentry = event->len > 0 && (event->mask & (IN_CREATE | IN_MOVED_TO) ||
	                                            dentry_find(table, inode, event->name) != NULL);
	if (may_affect_dentry && open_inode(server, inode) == 0)
		revalidate_dentry(server, inode, event->name, event->mask);
	/* Directories change often, so skip a directory whose attributes have already been invalidated. */
	bool may_have_new_status =
		event->len == 0 || event->mask & (IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO);
	if (may_have_new_status && inode->is_cached_remotely)
		revalidate_inode(server, inode, event->mask);
	close_unless_was_open(server, inode, was_open);
}

void handle_local_changes(struct server *server)
{
	_Alignas(struct inotify_event) static char bytes[EVENT_BUFFER_BYTES];
	ssize_t length;
	while ((length = read(server->inodes.inotify, bytes, sizeof bytes)) > 0) {
		for (char *at = bytes; at < bytes + length;) {
			struct inotify_event *event = (void *)at;
			handle_event(server, event);
			at += sizeof *event + event->len;
		}
	}
	server->epoch += 1;
}

/*
 * Returns true if reading the pending events may be postponed. After the remote node has changed a file, the
 * events must be read immediately, or the file server could not tell that the remote node caused them. All
 * other events can wait, because the file server reads pending events before each response that could reveal a
 * change.
 */
static bool may_batch(const struct server *server)
{
	return server->has_pending_events && server->remote_change_epoch != server->epoch;
}

int change_batch_timeout_ms(const struct server *server)
{
	return may_batch(server) ? ms_until(server->batch_due_ms) : -1;
}

void handle_local_changes_batched(struct server *server, bool has_events)
{
	server->has_pending_events = server->has_pending_events || has_events;
	if (!server->has_pending_events || (may_batch(server) && now_ms() < server->batch_due_ms))
		return;
	handle_local_changes(server);
	server->has_pending_events = false;
	server->batch_due_ms = now_ms() + BATCH_MS;
}

bool needs_own_watch(const struct statx *status)
{
	return S_ISDIR(status->stx_mode) || S_ISLNK(status->stx_mode) || status->stx_nlink > 1;
}

bool is_change_detectable(const struct inode *inode, const struct statx *status)
{
	return inode->watch >= 0 || (inode->dentries != NULL && !needs_own_watch(status) &&
	                             inode->dentries->directory->watch >= 0);
}

/*
 * Returns true if the inode is on the same filesystem as its parent directory, and that directory is watched.
 * Only local filesystems are watched, so the inode is then on a local filesystem too. This test is faster than
 * querying the filesystem type.
 */
static bool is_on_watched_filesystem(const struct inode *inode)
{
	const struct inode *directory = inode->dentries == NULL ? NULL : inode->dentries->directory;
	return directory != NULL && directory->watch >= 0 &&
	       directory->cached_attributes.stx_dev_major == inode->cached_attributes.stx_dev_major &&
	       directory->cached_attributes.stx_dev_minor == inode->cached_attributes.stx_dev_minor;
}

bool watch_inode(struct server *server, struct inode *inode)
{
	char link[64];
	if (inode->watch >= 0)
		return true;
	/* inotify does not report changes that other hosts make on a network filesystem. */
	proc_fd_path(inode, link);
	if (!is_on_watched_filesystem(inode) && mount_kind_of_path(link) != MOUNT_LOCAL)
		return false;
	if (server->inodes.by_watch.count >= server->watches_max)
		return false;
	int watch = inotify_add_watch(server->inodes.inotify, link, WATCH_MASK);
	/*
	 * If a directory is mounted twice, it has two inodes, and inotify returns the same watch descriptor for
	 * both. Only the first inode can use that descriptor.
	 */
	if (watch < 0 || map_get(&server->inodes.by_watch, (uint64_t)watch) != NULL)
		return false;
	inode->watch = watch;
	map_put(&server->inodes.by_watch, (uint64_t)inode->watch, inode);
	return true;
}
