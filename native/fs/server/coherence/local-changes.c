/*
 * Detects local changes to files that the remote kernel has cached, and invalidates the cached data.
 *
 * An inotify(7) event gives a directory and a name. The file server then "revalidates" the file: it compares
 * the file's current status with the cached status. It cannot rely on the event alone, because the remote
 * node's own changes generate events too. An "epoch" is the time between two reads of the event queue.
 *
 * The events of the files that a command watches also go to the node, which replays them (node/session/event-replay.c).
 */
#include "local-changes.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>

#include "inotify-reader.h"
#include "other-writers.h"
#include "program-changes.h"
#include "remote-changes.h"
#include "revalidation.h"
#include "server/access/export-policy.h"
#include "server/access/ownership.h"
#include "server/access/policy-control.h"
#include "server/cache/event-queue.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/commands/commands.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/runtime/blocking-call.h"
#include "server/tree/mount-crossing.h"
#include "server/tree/mount-points.h"
#include "server/tree/open-inode.h"
#include "temporary-changes.h"

/*
 * Invalidates an inode after the inotify event `mask`, unless the remote node caused the event itself:
 *
 *   - If the remote node changed the file in this epoch, it may have caused the event. The inode is then
 *     invalidated only if its status differs from the cached status, or if the event shows a write and the node
 *     has made none.
 *   - If the remote node did not change the file, a local process did. The inode is invalidated even if its
 *     timestamps are the same, because before Linux 6.13, timestamps have only millisecond resolution.
 *   - A close by a local process always invalidates the inode, because the cached status may already include
 *     that process's changes. If another process has opened the file, any close may be that process's.
 */
static void invalidate_after_event(struct filesystem *fs, struct inode *inode, const struct statx *current,
                                   uint32_t mask)
{
	bool is_closed_by_other = mask & IN_CLOSE_WRITE && (inode->epochs.close != fs->epochs->current ||
	                                                    inode->watch.may_have_writer);
	if (inode->epochs.remote_change == fs->epochs->current && !is_closed_by_other) {
		invalidate_if_changed(fs, inode, current);
		if (mask & IN_MODIFY && inode->epochs.write != fs->epochs->current)
			invalidate_inode(fs, inode);
		return;
	}
	report_if_overwritten(fs, inode, current, mask);
	invalidate_with_status(fs, inode, current);
}

/*
 * Reads an inode's status after the event `mask`, and invalidates the inode if necessary. What is below an
 * unsearchable directory counts as changed, because it may become reachable again.
 */
static void revalidate_inode(struct filesystem *fs, struct inode *inode, uint32_t mask)
{
	struct statx current;
	int error = open_inode(fs, inode);
	if (error == 0 && stat_file(inode->descriptor, "", &current) == 0)
		invalidate_after_event(fs, inode, &current, mask);
	else if (error == EACCES)
		invalidate_inode(fs, inode);
}

/*
 * Revalidates an inode that has gained or lost a hard link, and gives the inode its own watch. The watch on its
 * directory does not report changes that are made through a link in another directory.
 */
static void revalidate_hard_link(struct filesystem *fs, struct inode *inode)
{
	if (open_inode(fs, inode) == 0)
		watch_inode(fs, inode);
	revalidate_inode(fs, inode, 0);
}

/*
 * Closes a file that has lost its last known name while no process runs in the mount. A disconnected node sends
 * no FORGET, so the descriptor would hold the file's disk space for hours.
 */
static void close_if_unreachable(struct filesystem *fs, struct inode *inode)
{
	/* A stand-in must not close the descriptors that the blocked worker is using. */
	if (fs->server->is_suspended && fs->blocking_call->start_ms == 0 && inode->dentries.first == NULL &&
	    inode->handles == NULL && S_ISREG(inode->status.stx_mode)) {
		unwatch_inode(fs, inode);
		inode_close_descriptor(fs->inodes, &inode->descriptor);
	}
}

static bool has_watchers(const struct filesystem *fs, const struct inode *inode)
{
	MAP_FOR_EACH (void, each, &inode->watch.watchers)
		if (is_command_active(fs->server->commands, (uint32_t)(uintptr_t)each - 1))
			return !fs->server->is_suspended;
	return false;
}

void send_file_event(struct filesystem *fs, struct inode *inode, const char *name, uint32_t mask)
{
	char path[PATH_BYTES];
	struct file_event event = {.mask = mask, .watched.nodeid = inode->nodeid};
	/* A file that is gone gets IN_DELETE_SELF instead. */
	if (open_inode(fs, inode) != 0 || !(*name ? entry_path(inode, name, path) : inode_path(inode, path)))
		return;
	/* System mounts have their own, read-only inodes, and a replay would detach a mount from its mount point. */
	if (inode->remote.is_on_system_mount || check_directory_access(fs, inode, S_IROTH) != 0)
		warn_watchers(fs, inode);
	else if (find_mount_point(fs->server->mount_points, inode, name, false) == NULL)
		send_message(fs->server->output, MESSAGE_FILE_EVENT, &event, sizeof event, path,
		             strlen(path) + 1);
}

void send_removal_event(struct filesystem *fs, struct inode *inode, const struct inode *directory)
{
	struct file_event event = {.mask = IN_DELETE_SELF, .watched.nodeid = inode->nodeid};
	/* A renamed directory must stay usable, and the size of a file that the node writes may be outdated. */
	if (S_ISDIR(inode->status.stx_mode) ? !is_still_linked(inode) : inode->handles == NULL) {
		to_fuse_attributes(fs, NULL, &inode->status, &event.watched.attr);
		inode->nlookup += 1;
		send_message(fs->server->output, MESSAGE_FILE_EVENT, &event, sizeof event, "", 1);
	} else if (!has_watchers(fs, directory)) {
		warn_watchers(fs, inode);
	}
}

void drop_stale_dentry(struct filesystem *fs, struct dentry *entry)
{
	struct inode *inode = entry->inode;
	if (inode != NULL && inode->dentries.first == entry && entry->aliases.next == NULL)
		report_replaced(fs, inode);
	invalidate_dentry(fs, entry->directory, entry->name);
	const struct inode *directory = entry->directory;
	dentry_remove(fs->inodes, entry);
	if (inode == NULL)
		return;
	if (inode->dentries.first == NULL && has_watchers(fs, inode))
		send_removal_event(fs, inode, directory);
	close_if_unreachable(fs, inode);
	if (is_still_linked(inode))
		revalidate_hard_link(fs, inode);
	else
		inode_unhash(fs->inodes, inode);
}

/* Revalidates one name in `directory`, which must be open. */
static void revalidate_dentry(struct filesystem *fs, struct inode *directory, const char *name, uint32_t mask)
{
	struct dentry *entry = dentry_find(fs->inodes, directory, name);
	struct inode *inode = entry == NULL ? NULL : entry->inode;
	struct statx current;
	struct mount *mount;
	bool exists = stat_entry(fs, directory, name, &current, &mount) == 0;
	if (mount != NULL || (entry != NULL && entry->mount != NULL)) {
		if (entry != NULL && entry->mount != mount)
			drop_stale_dentry(fs, entry);
		return;
	}
	if (inode != NULL && exists && is_same_file(&inode->status, &current)) {
		invalidate_after_event(fs, inode, &current, mask);
		return;
	}
	if (entry != NULL && (inode != NULL || exists))
		drop_stale_dentry(fs, entry);
	struct inode *linked = exists ? inode_find_by_status(fs->inodes, &current) : NULL;
	if (linked != NULL)
		revalidate_hard_link(fs, linked);
}

/* Revalidates all watched inodes and their children. */
static void revalidate_all(struct filesystem *fs)
{
	/* Revalidation may add watches, so iterate over a table that it does not change. */
	MAP_FOR_EACH (struct inode, inode, &fs->inodes->by_nodeid) {
		if (inode->watch.id < 0)
			continue;
		revoke_listing(fs, inode);
		warn_watchers(fs, inode);
		/* The event of an open may have been lost too. The next READ tests for a writer. */
		inode->watch.may_have_writer |= can_detect_writers(fs, inode);
		/* Each iteration may open another file, which can evict the directory's descriptor. */
		for (struct dentry *entry = inode->children.first, *next;
		     entry != NULL && open_inode(fs, inode) == 0; entry = next) {
			next = entry->siblings.next;
			revalidate_dentry(fs, inode, entry->name, IN_CLOSE_WRITE);
		}
		revalidate_inode(fs, inode, 0);
		/* The content is gone now, and local reads would make an idle mount overflow again and again. */
		if (fs->server->is_suspended && inode->watch.may_have_writer && inode->descriptor >= 0) {
			evict_file_watch(fs, inode);
			watch_passively(fs, inode);
		}
	}
}

/*
 * Returns the cached dentry at which the walk along `path` from `inode` ends, or NULL if it is not cached. A name
 * without a dentry is reported as new, because it may be a synthetic mount point that a listing lacks.
 */
static struct dentry *walk_dentries(struct filesystem *fs, struct inode *inode, const char *path)
{
	char name[NAME_MAX + 1];
	struct dentry *entry = NULL;
	while (inode != NULL && S_ISDIR(inode->status.stx_mode) && *path == '/') {
		size_t length = strcspn(path + 1, "/");
		snprintf(name, sizeof name, "%.*s", (int)length, path + 1);
		path += 1 + length;
		entry = dentry_find(fs->inodes, inode, name);
		bool is_new_leaf =
			*path == '\0' && (entry == NULL || (entry->inode == NULL && entry->mount == NULL));
		if (entry == NULL || is_new_leaf)
			report_name_change(fs, inode, name, NAME_CREATED_LOCALLY);
		/* The kernel caches listings too, and a synthetic link must appear in them. */
		if (is_new_leaf)
			invalidate_inode(fs, inode);
		inode = entry == NULL ? NULL : entry->inode;
	}
	/* The rest of the path is another worker's concern. */
	return entry != NULL && entry->mount != NULL && *path != '\0' ? NULL : entry;
}

static void handle_path_event(struct filesystem *fs, const struct inotify_event *event)
{
	struct inode *root = inode_find(fs->inodes, fs->number << FILESYSTEM_SHIFT | (uint64_t)event->wd);
	struct dentry *entry = walk_dentries(fs, root, event->name);
	if (entry == NULL)
		return;
	struct inode *directory = entry->directory;
	if (event->mask == PATH_COVERED)
		drop_stale_dentry(fs, entry);
	else if (open_inode(fs, directory) == 0)
		revalidate_dentry(fs, directory, entry->name, 0);
}

/* Handles an event about a name in a watched directory. */
static void handle_name_event(struct filesystem *fs, struct inode *directory,
                              const struct inotify_event *event)
{
	struct dentry *entry = dentry_find(fs->inodes, directory, event->name);
	bool is_new = (event->mask & (IN_CREATE | IN_MOVED_TO)) != 0;
	/* A dentry does not prove that the listing has the name, because a lookup can precede the event. */
	if (is_new && (entry == NULL || !entry->is_created_remotely))
		report_name_change(fs, directory, event->name, NAME_CREATED_LOCALLY);
	/* Most events concern files that the remote node has not cached, such as another compiler's output. */
	if (!is_new && entry == NULL)
		return;
	int error = open_inode(fs, directory);
	if (error == 0)
		revalidate_dentry(fs, directory, event->name, event->mask);
	else
		revoke_listing(fs, directory);
	if (error == EACCES && entry != NULL)
		drop_stale_dentry(fs, entry);
}

/*
 * Returns true if the node has caused an event that has just been handled, so that its kernel has reported it. A
 * simultaneous local change would have invalidated the file. `was_known` says whether the name had a dentry before.
 */
static bool is_own_event(const struct filesystem *fs, const struct inode *inode, const char *name,
                         uint32_t mask, bool was_known)
{
	const struct dentry *entry = dentry_find(fs->inodes, inode, name);
	if (mask & (IN_DELETE | IN_MOVED_FROM))
		return !was_known && inode->epochs.remote_change == fs->epochs->current;
	if (*name != '\0')
		inode = entry == NULL ? NULL : entry->inode;
	return inode != NULL && inode->epochs.remote_change == fs->epochs->current && inode->remote.is_cached;
}

static void handle_event(struct filesystem *fs, const struct inotify_event *event)
{
	if (event->mask & IN_Q_OVERFLOW) {
		/* The event queue overflowed and events were lost, so revalidate everything. */
		revalidate_all(fs);
		return;
	}
	if (event->mask & GRANT_REVOKED) {
		revoke_granted_files(fs);
		return;
	}
	if (event->mask & (PATH_REMOUNTED | PATH_COVERED)) {
		handle_path_event(fs, event);
		return;
	}
	struct inode *inode = map_get(&fs->watches->inodes, (uint64_t)event->wd);
	if (inode == NULL)
		return;
	if (event->mask & IN_IGNORED) {
		unwatch_inode(fs, inode);
		return;
	}
	if (event->mask == IN_OPEN) {
		/* Another member of the watch group may have asked for these. */
		if (!inode->watch.is_passive && can_detect_writers(fs, inode))
			record_open_event(fs, inode);
		return;
	}
	const char *name = event->len > 0 ? event->name : "";
	bool was_known = dentry_find(fs->inodes, inode, name) != NULL;
	if (event->len > 0 && inode->remote.hints & HINT_TEMPORARY)
		check_temporary_change(fs, inode, name, event->mask);
	if (event->len > 0)
		handle_name_event(fs, inode, event);
	bool is_directory_write = (event->mask & (IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO)) != 0;
	/* Directories change often, so skip a directory whose attributes have already been invalidated. */
	if ((event->len == 0 || is_directory_write) && (inode->remote.is_cached || may_be_program(inode)))
		revalidate_inode(fs, inode, is_directory_write ? IN_MODIFY : event->mask);
	if (has_watchers(fs, inode) && !is_own_event(fs, inode, name, event->mask, was_known))
		send_file_event(fs, inode, name, event->mask);
}

/* Returns true if a file's own watch merely repeats the previous event, which came from its directory. */
static bool is_repetition(const struct filesystem *fs, const struct inotify_event *previous,
                          const struct inotify_event *event)
{
	if (previous == NULL || previous->len == 0 || event->len > 0 || event->mask != previous->mask ||
	    !(event->mask & (IN_MODIFY | IN_CLOSE_WRITE)))
		return false;
	const struct inode *directory = map_get(&fs->watches->inodes, (uint64_t)previous->wd);
	const struct dentry *entry =
		directory == NULL ? NULL : dentry_find(fs->inodes, directory, previous->name);
	return entry != NULL && entry->inode != NULL && entry->inode->watch.id == event->wd &&
	       directory->descriptor >= 0 && (has_watchers(fs, directory) || !has_watchers(fs, entry->inode));
}

void handle_local_changes(struct filesystem *fs)
{
	/* Later events wait for the next call, because a busy local process would never let this one end. */
	struct buffer events = take_events(fs);
	const struct inotify_event *previous = NULL;
	for (size_t offset = 0; offset < buffer_length(&events);) {
		const struct inotify_event *event = (const void *)(buffer_front(&events) + offset);
		if (!is_repetition(fs, previous, event))
			handle_event(fs, event);
		previous = event;
		offset += sizeof *event + event->len;
	}
	if (buffer_length(&events) > 0)
		finish_events(fs, fs->watches->suspects.count > 0);
	buffer_free(&events);
	fs->epochs->current += 1;
}
