/*
 * An LRU cache of descriptors. The file server holds a descriptor for each inode, so that the file stays
 * accessible after a rename or an unlink. When descriptors run short, those of the least recently used inodes
 * are closed. Such an inode is reopened by name on demand (open-inode.c).
 */
#include "descriptor-cache.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "mounts.h"
#include "server/commands/commands.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/runtime/blocking-call.h"
#include "server/runtime/mailbox.h"
#include "wire/wire.h"

/*
 * The part of the descriptor limit that the cache leaves free, for descriptors that are always open and for
 * those that a request opens briefly.
 */
enum { DESCRIPTORS_RESERVED = 24 };
/*
 * The number of most recently used inodes that are never closed, because one request may use all of them at once. A
 * rename uses four, and reopening each of them also uses an ancestor.
 */
enum { PINNED_INODES = 8 };
/*
 * The size to which the descriptor table is grown in advance. The listings of the usual system directories need
 * several thousand.
 */
enum { EXPECTED_DESCRIPTORS = 16384 };

int raise_descriptor_limit(void)
{
	int limit = raise_file_limit();
	/* Once there are threads, each doubling of the descriptor table waits for an RCU grace period. */
	close(fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, EXPECTED_DESCRIPTORS - 1));
	return limit;
}

bool is_short_of_descriptors(const struct filesystem *fs)
{
	size_t used =
		fs->inodes->descriptor_count + fs->descriptors->lock_count + fs->descriptors->offload_count;
	size_t limit = (size_t)fs->server->descriptor_limits->count_max;
	/* An eighth is held back, because a blocked worker cannot shrink to its share when that gets smaller. */
	return used * fs->server->worker_count + DESCRIPTORS_RESERVED + limit / 8 > limit;
}

bool has_spare_descriptors(const struct filesystem *fs)
{
	return 2 * (fs->inodes->descriptor_count * fs->server->worker_count + DESCRIPTORS_RESERVED) <
	       (size_t)fs->server->descriptor_limits->count_max;
}

static void evict(struct inode_table *inodes, struct inode *inode)
{
	lru_move(inode, NULL);
	/* An inode without a name cannot be reopened, so it stays open until the kernel sends FORGET. */
	if (inode->dentries.first != NULL || inode->mount != NULL)
		inode_close_descriptor(inodes, &inode->descriptor);
}

void evict_descriptors(struct filesystem *fs)
{
	struct lru_list *open_inodes = &fs->inodes->open_inodes;
	struct lru_list *programs = &fs->inodes->open_programs;
	/* A stand-in must not close the descriptors that the blocked worker is using. */
	if (fs->blocking_call->start_ms != 0)
		return;
	while (open_inodes->count > PINNED_INODES && is_short_of_descriptors(fs)) {
		struct inode *inode = open_inodes->first;
		/* A running program needs its descriptor once it has been replaced. Whatever is read has a watch. */
		if (may_be_program(inode) && (inode->remote.is_read || inode->watch.id >= 0))
			lru_move(inode, programs);
		else
			evict(fs->inodes, inode);
	}
	while (programs->count > 0 && is_short_of_descriptors(fs))
		evict(fs->inodes, programs->first);
}

static void run_shrink(struct filesystem *fs, void *unused)
{
	(void)unused;
	evict_descriptors(fs);
}

void shrink_descriptor_caches(struct server *server)
{
	post_call_to_all(server, run_shrink, "", 0);
}

static bool is_on_same_mount(const struct inode *inode, const struct statx *other)
{
	/* One mount of overlayfs or btrfs has several device numbers. */
	return mount_id_of(other) != 0 ? mount_id_of(&inode->status) == mount_id_of(other)
	                               : device_of(&inode->status) == device_of(other);
}

bool is_released_when_idle(const struct filesystem *fs, const struct inode *inode)
{
	const struct inode *root = inode_find(fs->inodes, ROOT_NODEID);
	return !is_on_same_mount(inode, &fs->server->descriptor_limits->home_status) &&
	       (root == NULL || !is_on_same_mount(inode, &root->status));
}

void add_filesystem_user(struct filesystem *fs, uint32_t command_id)
{
	if (fs->server->is_suspended || !is_command_active(fs->server->commands, command_id))
		return;
	map_put(&fs->descriptors->users, command_id, fs);
	fs->descriptors->is_in_use = true;
}

void hold_disk(struct server *server, const char *path)
{
	pthread_mutex_lock(&server->lock);
	for (const struct mount *each = server->mounts->first; each != NULL; each = each->next)
		if (!each->is_unmounted && strcmp(each->path, path) == 0)
			map_put(&each->fs->descriptors->users, DISK_HOLDER_ID, each->fs);
	pthread_mutex_unlock(&server->lock);
}

/* Closes the inodes that are not being written: all of them, or those that keep a mount busy needlessly. */
static void release_inodes(struct filesystem *fs, bool releases_all)
{
	while (fs->inodes->open_programs.count > 0)
		lru_move(fs->inodes->open_programs.first, &fs->inodes->open_inodes);
	for (struct inode *inode = fs->inodes->open_inodes.first, *next; inode != NULL; inode = next) {
		next = inode->lru.link.next;
		if (releases_all || is_released_when_idle(fs, inode))
			evict(fs->inodes, inode);
	}
	fs->descriptors->has_releasable_inodes = false;
}

void release_if_unused(struct filesystem *fs)
{
	if (!fs->descriptors->is_in_use && fs->descriptors->has_releasable_inodes)
		release_inodes(fs, false);
}

static void run_release_all(struct filesystem *fs, void *unused)
{
	(void)unused;
	if (fs->server->is_suspended && !fs->descriptors->is_in_use && fs->blocking_call->start_ms == 0)
		release_inodes(fs, true);
}

void empty_descriptor_caches(struct server *server)
{
	post_call_to_all(server, run_release_all, "", 0);
}

static void run_release(struct filesystem *fs, void *unused)
{
	(void)unused;
	release_if_unused(fs);
	fs->descriptors->release_deadline_ms = 0;
	wake_main_thread(fs->server);
}

void release_descriptors(struct server *server, uint32_t command_id, int64_t deadline_ms)
{
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next) {
		map_remove(&fs->descriptors->users, command_id);
		/* Nobody reports the exit of a process that belongs to no command. */
		map_remove(&fs->descriptors->users, 0);
		fs->descriptors->is_in_use = fs->descriptors->users.count > 0;
		/* A blocked worker keeps its first deadline, so that it delays only one command. */
		if (!fs->descriptors->is_in_use && fs->descriptors->has_releasable_inodes &&
		    atomic_compare_exchange_strong(&fs->descriptors->release_deadline_ms, &(int64_t){0},
		                                   deadline_ms))
			post_call(fs, run_release, "", 0);
	}
}

bool are_descriptors_released(struct server *server)
{
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next)
		if (fs->descriptors->release_deadline_ms > now_ms())
			return false;
	return true;
}
