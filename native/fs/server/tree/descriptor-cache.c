/*
 * An LRU cache of descriptors. The file server holds a descriptor for each inode, so that the file stays
 * accessible after a rename or an unlink. When descriptors run short, those of the least recently used inodes
 * are closed. Such an inode is reopened by name on demand (open-inode.c).
 */
#include <fcntl.h>
#include <limits.h>
#include <sys/resource.h>
#include <unistd.h>

#include "clock.h"
#include "server/state/handles.h"
#include "kernel-abi.h"

/*
 * The part of the descriptor limit that the cache leaves free, for descriptors that are always open and for
 * those that a request opens briefly.
 */
enum { DESCRIPTORS_RESERVED = 24 };
/*
 * This many of the most recently used inodes are never closed, because one request may use all of them at once.
 */
enum { PINNED_INODES = 4 };
/* The listings of the usual system directories need several thousand. */
enum { EXPECTED_DESCRIPTORS = 16384 };

int raise_descriptor_limit(void)
{
	struct rlimit files = {0};
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	/* Once there are threads, each doubling of the descriptor table waits for an RCU grace period. */
	close(fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, EXPECTED_DESCRIPTORS - 1));
	return files.rlim_max < INT_MAX ? (int)files.rlim_max : INT_MAX;
}

static bool is_over_budget(const struct filesystem *fs)
{
	size_t used = fs->inodes.descriptor_count + fs->locks.owner_count + fs->offload_count;
	size_t limit = (size_t)fs->server->descriptors_max;
	/* An eighth is held back, because a blocked worker cannot shrink to its share when that gets smaller. */
	return used * fs->server->worker_count + DESCRIPTORS_RESERVED + limit / 8 > limit;
}

bool has_spare_descriptors(const struct filesystem *fs)
{
	return 2 * (fs->inodes.descriptor_count * fs->server->worker_count + DESCRIPTORS_RESERVED) <
	       (size_t)fs->server->descriptors_max;
}

static void evict(struct filesystem *fs, struct inode *inode)
{
	lru_move(inode, NULL);
	/* An inode without a name cannot be reopened, so it stays open until the kernel sends FORGET. */
	if (inode->dentries != NULL || inode->mount != NULL)
		inode_close_descriptor(&fs->inodes, &inode->descriptor);
}

/* Closes the descriptor of the next handle in turn. Returns false if all are closed. */
static bool evict_handle(struct filesystem *fs)
{
	for (size_t i = 0; i <= fs->handles.count; i += 1) {
		struct handle *handle = map_next(&fs->handles, &fs->handle_eviction_cursor);
		if (handle == NULL)
			fs->handle_eviction_cursor = 0;
		/* The current request may be using the remaining open inodes, and a file without a name cannot be reopened. */
		if (handle == NULL || handle->descriptor < 0 || handle->inode->list != NULL ||
		    handle->inode->dentries == NULL)
			continue;
		close_handle_descriptor(fs, handle);
		return true;
	}
	return false;
}

/*
 * Handles are evicted last. Their files cannot be reopened if a local process has renamed them in the meantime, as
 * log rotation does, and the next write then fails.
 */
void evict_descriptors(struct filesystem *fs)
{
	struct lru_list *open_inodes = &fs->inodes.open_inodes;
	struct lru_list *programs = &fs->inodes.open_programs;
	/* A stand-in must not close the descriptors that the blocked worker is using. */
	if (fs->blocked_since_ms != 0)
		return;
	while (open_inodes->count > PINNED_INODES && is_over_budget(fs)) {
		struct inode *inode = open_inodes->least_recent;
		/* A running program needs its descriptor once it has been replaced. Whatever is read has a watch. */
		if (may_be_program(inode) && (inode->is_read || inode->watch >= 0))
			lru_move(inode, programs);
		else
			evict(fs, inode);
	}
	while (programs->count > 0 && is_over_budget(fs))
		evict(fs, programs->least_recent);
	while (is_over_budget(fs) && evict_handle(fs))
		continue;
}

static void run_shrink(struct filesystem *fs, struct task *task)
{
	evict_descriptors(fs);
	free_task(fs->server, task);
}

void shrink_descriptor_caches(struct server *server)
{
	post_to_all_filesystems(server, run_shrink, "", 0);
}

static bool is_on_same_mount(const struct inode *inode, const struct statx *other)
{
	return device_of(&inode->cached_attributes) == device_of(other) &&
	       mount_id_of(&inode->cached_attributes) == mount_id_of(other);
}

bool is_released_when_idle(const struct filesystem *fs, const struct inode *inode)
{
	const struct inode *root = inode_find(&fs->inodes, ROOT_NODEID);
	return !is_on_same_mount(inode, &fs->server->home_status) &&
	       (root == NULL || !is_on_same_mount(inode, &root->cached_attributes));
}

static void run_release(struct filesystem *fs, struct task *task)
{
	struct server *server = fs->server;
	while (fs->inodes.open_programs.count > 0)
		lru_move(fs->inodes.open_programs.least_recent, &fs->inodes.open_inodes);
	for (struct inode *inode = fs->inodes.open_inodes.least_recent, *next; inode != NULL; inode = next) {
		next = inode->more_recent;
		if (is_released_when_idle(fs, inode))
			evict(fs, inode);
	}
	free_task(server, task);
	fs->needs_release = false;
	fs->release_deadline_ms = 0;
	wake_main_thread(server);
}

void release_descriptors(struct server *server, int64_t deadline_ms)
{
	struct filesystem *fs;
	/* A blocked worker keeps its first deadline, so that it delays only one command. */
	for (uint64_t number = 0; (fs = find_filesystem(server, number)) != NULL; number += 1)
		if (fs->needs_release && fs->has_releasable_inodes &&
		    atomic_compare_exchange_strong(&fs->release_deadline_ms, &(int64_t){0}, deadline_ms))
			post_task(fs, create_task(server, run_release, "", 0));
}

bool are_descriptors_released(struct server *server)
{
	struct filesystem *fs;
	for (uint64_t number = 0; (fs = find_filesystem(server, number)) != NULL; number += 1)
		if (fs->release_deadline_ms > now_ms())
			return false;
	return true;
}
