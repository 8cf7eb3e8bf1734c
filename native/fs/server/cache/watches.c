/* Adds and removes the watches of inodes, and gives watches up when the budget requires it. */
#include "watches.h"

#include <errno.h>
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
#include "shared-watches.h"
#include "watch-budget.h"

enum {
	WATCH_MASK =
		IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVED_FROM | IN_MOVED_TO,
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

static enum watch_kind get_watch_kind(const struct inode *inode)
{
	return S_ISDIR(inode->status.stx_mode) ? WATCH_DIRECTORY : WATCH_FILE;
}

/* Makes a filesystem the owner of a watch. */
static enum hold_result own_watch(struct filesystem *fs, const struct watch_candidate *candidate,
                                  struct watch_pressure *pressure)
{
	struct inotify_instance *inotify = fs->server->inotify;
	uint64_t watch = (uint64_t)candidate->watch;
	pthread_mutex_lock(&fs->server->lock);
	/*
	 * If a directory is mounted twice, it has two inodes, and inotify returns the same watch descriptor for
	 * both. Only the first inode can use that descriptor.
	 */
	bool is_taken = map_get(&inotify->owners, watch) != NULL;
	enum hold_result result =
		is_taken ? WATCH_REFUSED : hold_watch(fs->server->watch_budget, candidate, pressure);
	if (result == WATCH_HELD) {
		map_put(&inotify->owners, watch, fs);
		if (candidate->kind == WATCH_DIRECTORY)
			map_put(&inotify->directories, watch, fs);
		fs->events->watch_count += 1;
	}
	pthread_mutex_unlock(&fs->server->lock);
	if (result == WATCH_REFUSED && !is_taken && candidate->kind == WATCH_DIRECTORY)
		fs->server->lacks_watches = true;
	return result;
}

/* Adds an inotify watch for `path`. Returns its descriptor, or -1 if no new watch is available. */
static int add_watch(struct filesystem *fs, const char *path, uint32_t mask, enum watch_kind kind)
{
	for (;;) {
		struct watch_candidate candidate =
			find_watch(fs->server->watch_budget->group, path, mask, kind);
		if (candidate.watch < 0) {
			if (errno == ENOSPC || errno == EBADF)
				fs->server->lacks_watches = true;
			return -1;
		}
		if (take_over_watch(fs, candidate.watch))
			continue;
		struct watch_pressure pressure = {0};
		enum hold_result result = own_watch(fs, &candidate, &pressure);
		free_watches(fs->server, pressure);
		if (result != WATCH_REMOVED)
			return result == WATCH_HELD ? candidate.watch : -1;
	}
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
	enum watch_kind kind = get_watch_kind(inode);
	inode->watch.id = add_watch(fs, link.text, WATCH_MASK | (reports_opens ? IN_OPEN : 0), kind);
	inode->watch.may_have_writer = reports_opens && inode->watch.id >= 0;
	if (inode->watch.id < 0)
		return false;
	map_put(&fs->watches->inodes, (uint64_t)inode->watch.id, inode);
	fs->watches->file_count += kind == WATCH_FILE;
	return true;
}

bool watch_inode(struct filesystem *fs, struct inode *inode)
{
	if (inode->watch.id < 0)
		return add_inode_watch(fs, inode, can_detect_writers(fs, inode));
	if (inode->watch.is_passive && can_detect_writers(fs, inode)) {
		find_watch(fs->server->watch_budget->group, proc_fd_path(inode).text, IN_OPEN, WATCH_FILE);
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
	fs->watches->removal_count += 1;
	pthread_mutex_lock(&fs->server->lock);
	lock_watch_group(fs->server->watch_budget->group);
	drop_shared_watch(fs->server->watch_budget, inode->watch.id, get_watch_kind(inode));
	unlock_watch_group(fs->server->watch_budget->group);
	map_remove(&fs->server->inotify->owners, (uint64_t)inode->watch.id);
	map_remove(&fs->server->inotify->directories, (uint64_t)inode->watch.id);
	fs->events->watch_count -= 1;
	pthread_mutex_unlock(&fs->server->lock);
	revoke_listing(fs, inode);
	map_remove(&fs->watches->suspects, inode->nodeid);
	inode->watch.may_have_writer = inode->watch.is_passive = false;
	inode->watch.id = -1;
	fs->watches->file_count -= get_watch_kind(inode) == WATCH_FILE;
}

void warn_watcher(struct filesystem *fs, uint32_t command_id)
{
	struct command *command = acquire_command(fs->server->commands, command_id);
	if (!atomic_exchange(&command->has_watch_notice, true))
		notify_command(command, "some changes to the files that this command watches cannot be "
		                        "reported to it; configure it to poll, or run it without dsh");
	release_command(command);
}

void report_watch_limit(struct server *server, const struct command *command)
{
	if (server->lacks_watches && command->id != 0 && command->is_running &&
	    !atomic_exchange(&server->has_reported_watch_limit, true))
		notify_command(command,
		               "some local files are not cached on this node, which makes commands slower; "
		               "raise fs.inotify.max_user_watches and max_user_instances");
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
	struct watch_group *group = server->watch_budget->group;
	struct watch_pressure pressure = {0};
	pthread_mutex_lock(&server->lock);
	if (reserve_instance(server->watch_budget) && group->inotify < 0)
		group->inotify = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	pthread_mutex_unlock(&server->lock);
	bool is_balanced = group->inotify < 0 || update_watch_budget(server->watch_budget, &pressure);
	free_watches(server, pressure);
	return is_balanced;
}

void leave_watch_group(struct server *server)
{
	struct watch_budget *budget = server->watch_budget;
	if (budget->group->memory < 0)
		return;
	pthread_mutex_lock(&server->lock);
	lock_watch_group(budget->group);
	const struct map *owners = &server->inotify->owners;
	for (size_t i = 0; i < owners->capacity; i += 1) {
		const struct map_slot *slot = &owners->slots[i];
		bool is_directory = map_get(&server->inotify->directories, slot->key) != NULL;
		if (slot->value != NULL)
			drop_shared_watch(budget, (int)slot->key,
			                  is_directory ? WATCH_DIRECTORY : WATCH_FILE);
	}
	end_watch_budget(budget);
}
