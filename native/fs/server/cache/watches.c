/* Adds and removes the watches of inodes, and gives watches up when the budget requires it. */
#include "watches.h"

#include <string.h>
#include <sys/inotify.h>

#include "event-queue.h"
#include "invalidation.h"
#include "mount-kind.h"
#include "server/commands/commands.h"
#include "server/inodes/file-status.h"
#include "server/inodes/paths.h"
#include "server/protocol/id-map.h"
#include "server/runtime/mailbox.h"
#include "watch-budget.h"

enum {
	WATCH_MASK = IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVED_FROM |
	             IN_MOVED_TO | IN_MASK_ADD,
};

/*
 * Takes the watch away from another path of the same file, if that path has only been listed. Listing a parent
 * directory must not keep a bind mount of one of its entries from being cached.
 */
static bool take_over_watch(struct filesystem *fs, int watch)
{
	struct inode *other = map_get(&fs->watches->inodes, (uint64_t)watch);
	if (other == NULL || !other->remote.is_in_directory_cache || other->mount != NULL ||
	    other->children.first != NULL || other->remote.listed_views != 0 ||
	    !(other->watch.is_passive || S_ISDIR(other->status.stx_mode)))
		return false;
	evict_file_watch(fs, other);
	return true;
}

/* Adds an inotify watch for `path`, after reserve_watch. Returns its descriptor, or -1 if no new watch is available. */
static int add_watch(struct filesystem *fs, const char *path, bool reports_opens)
{
	struct inotify_instance *inotify = fs->server->inotify;
	int watch = inotify_add_watch(inotify->descriptor, path, WATCH_MASK | (reports_opens ? IN_OPEN : 0));
	if (watch < 0)
		return -1;
	if (take_over_watch(fs, watch))
		return add_watch(fs, path, reports_opens);
	pthread_mutex_lock(&fs->server->lock);
	/*
	 * If a directory is mounted twice, it has two inodes, and inotify returns the same watch descriptor for
	 * both. Only the first inode can use that descriptor.
	 */
	bool is_new = map_get(&inotify->owners, (uint64_t)watch) == NULL;
	if (is_new) {
		map_put(&inotify->owners, (uint64_t)watch, fs);
		fs->events->watch_count += 1;
	}
	pthread_mutex_unlock(&fs->server->lock);
	return is_new ? watch : -1;
}

/*
 * Starts the evictions and the prune that `pressure` calls for. Eviction is a task of its own, because a request in
 * progress relies on the watches that it has seen.
 */
static void free_watches(struct server *server, struct watch_pressure pressure)
{
	for (struct filesystem *fs = server->filesystems; pressure.should_evict && fs != NULL; fs = fs->next)
		if (fs->mailbox->is_used && !atomic_exchange(&fs->watches->is_evicting, true))
			post_call(fs, fs->watches->run_eviction, "", 0);
	if (pressure.should_prune)
		request_prune(server);
}

/*
 * Returns true if the inode is on the same filesystem as its parent directory, and that directory is watched.
 * Only local filesystems are watched, so the inode is then on a local filesystem too. This test is faster than
 * querying the filesystem type.
 */
static bool is_on_watched_filesystem(const struct inode *inode)
{
	const struct inode *directory =
		inode->dentries.first == NULL ? NULL : inode->dentries.first->directory;
	if (directory == NULL || directory->watch.id < 0)
		return false;
	const struct statx *one = &directory->status, *other = &inode->status;
	return device_of(one) == device_of(other) ||
	       (mount_id_of(one) != 0 && mount_id_of(one) == mount_id_of(other));
}

static bool add_inode_watch(struct filesystem *fs, struct inode *inode, bool reports_opens)
{
	struct fd_path link = proc_fd_path(inode);
	/* inotify does not report changes that other hosts make on a network filesystem. */
	if (inode->is_autofs ||
	    (!is_on_watched_filesystem(inode) && mount_kind_of_path(link.text) != MOUNT_LOCAL))
		return false;
	bool is_directory = S_ISDIR(inode->status.stx_mode);
	struct watch_pressure pressure;
	bool is_reserved = reserve_watch(fs->server->watch_budget, is_directory, &pressure);
	free_watches(fs->server, pressure);
	if (!is_reserved)
		return false;
	inode->watch.may_have_writer = reports_opens;
	inode->watch.id = add_watch(fs, link.text, inode->watch.may_have_writer);
	if (inode->watch.id < 0) {
		release_watch(fs->server->watch_budget, is_directory);
		inode->watch.may_have_writer = false;
		return false;
	}
	map_put(&fs->watches->inodes, (uint64_t)inode->watch.id, inode);
	fs->watches->file_count += !is_directory;
	return true;
}

bool watch_inode(struct filesystem *fs, struct inode *inode)
{
	if (inode->watch.id < 0)
		return add_inode_watch(fs, inode, can_detect_writers(fs, inode));
	if (inode->watch.is_passive && can_detect_writers(fs, inode)) {
		inotify_add_watch(fs->server->inotify->descriptor, proc_fd_path(inode).text,
		                  WATCH_MASK | IN_OPEN);
		inode->watch.may_have_writer = true;
	}
	inode->watch.is_passive = false;
	return true;
}

void watch_passively(struct filesystem *fs, struct inode *inode)
{
	if (inode->watch.id < 0)
		inode->watch.is_passive = add_inode_watch(fs, inode, false);
}

void restore_watch(struct filesystem *fs, struct inode *inode)
{
	if (needs_own_watch(inode, &inode->status) && is_on_watched_filesystem(inode))
		watch_inode(fs, inode);
}

void unwatch_inode(struct filesystem *fs, struct inode *inode)
{
	if (inode->watch.id < 0)
		return;
	map_remove(&fs->watches->inodes, (uint64_t)inode->watch.id);
	/* The kernel may have removed the watch already. */
	inotify_rm_watch(fs->server->inotify->descriptor, inode->watch.id);
	fs->watches->removal_count += 1;
	pthread_mutex_lock(&fs->server->lock);
	map_remove(&fs->server->inotify->owners, (uint64_t)inode->watch.id);
	fs->events->watch_count -= 1;
	pthread_mutex_unlock(&fs->server->lock);
	revoke_listing(fs, inode);
	map_remove(&fs->watches->suspects, inode->nodeid);
	inode->watch.may_have_writer = inode->watch.is_passive = false;
	inode->watch.id = -1;
	bool is_directory = S_ISDIR(inode->status.stx_mode);
	release_watch(fs->server->watch_budget, is_directory);
	fs->watches->file_count -= !is_directory;
}

void warn_watcher(struct filesystem *fs, uint32_t command_id)
{
	struct command *command = acquire_command(fs->server->commands, command_id);
	if (!atomic_exchange(&command->has_watch_notice, true))
		notify_command(command, "some changes to the files that this command watches cannot be "
		                        "reported to it; configure it to poll, or run it without dsh");
	release_command(command);
}

void warn_watchers(struct filesystem *fs, const struct inode *inode)
{
	MAP_FOR_EACH (void, each, &inode->watch.watchers)
		warn_watcher(fs, (uint32_t)(uintptr_t)each - 1);
}

void evict_file_watch(struct filesystem *fs, struct inode *inode)
{
	warn_watchers(fs, inode);
	expire_inode(fs, inode);
	unwatch_inode(fs, inode);
	inode->remote.is_read = false;
}

bool needs_own_watch(const struct inode *inode, const struct statx *status)
{
	return inode->remote.is_read || S_ISDIR(status->stx_mode) || status->stx_nlink > 1;
}

bool is_change_detectable(const struct inode *inode, const struct statx *status)
{
	if (needs_revalidation(inode))
		return false;
	return inode->watch.id >= 0 || (inode->dentries.first != NULL && !needs_own_watch(inode, status) &&
	                                inode->dentries.first->directory->watch.id >= 0);
}

static bool is_in_etc(const struct inode *inode)
{
	const struct dentry *parent =
		inode->dentries.first == NULL ? NULL : inode->dentries.first->directory->dentries.first;
	return parent != NULL && parent->directory->nodeid == ROOT_NODEID && strcmp(parent->name, "etc") == 0;
}

bool can_detect_writers(const struct filesystem *fs, const struct inode *inode)
{
	uint32_t user = fs->server->ids->own_ids[USER_ID];
	/* Root could test every file, but each local program opens libraries, /etc/ld.so.cache and the like. */
	return S_ISREG(inode->status.stx_mode) &&
	       (user == 0 ? may_gain_links(fs, inode) : inode->status.stx_uid == user);
}

bool may_gain_links(const struct filesystem *fs, const struct inode *inode)
{
	return inode->status.stx_uid != 0 || (!fs->is_system_mount && !is_in_etc(inode));
}

bool balance_watches(struct server *server)
{
	struct inotify_instance *inotify = server->inotify;
	struct watch_pressure pressure = {0};
	pthread_mutex_lock(&server->lock);
	if (inotify->descriptor < 0 && reserve_instance(server->watch_budget))
		inotify->descriptor = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	pthread_mutex_unlock(&server->lock);
	bool is_balanced = inotify->descriptor < 0 || update_watch_budget(server->watch_budget, &pressure);
	free_watches(server, pressure);
	return is_balanced;
}
