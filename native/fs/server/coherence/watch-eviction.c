/*
 * Drops and restores file watches, so that losing a watch costs a revalidation, not the content. The node drops only
 * the file's attributes, so its kernel requests them before the next open. If the file has no writer at first, any
 * change in the meantime is noticed:
 *
 *   - The watch on the directory reports writes through the file's only name, and the close of a mapping.
 *   - A change through another name requires a new hard link, which changes the ctime.
 *   - The revalidation tests for a writer that still has the file open (other-writers.c).
 *
 * A file to which this does not apply loses its pages and hashes, and its next read finds the blocks in the disk
 * cache. So does a file that is open on the node (node/cache/open-files.h).
 */
#include "watch-eviction.h"

#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "clock.h"
#include "inotify-reader.h"
#include "local-changes.h"
#include "memory.h"
#include "other-writers.h"
#include "revalidation.h"
#include "server/cache/invalidation.h"
#include "server/cache/watch-budget.h"
#include "server/cache/watches.h"
#include "server/inodes/file-status.h"
#include "server/tree/open-inode.h"

/*
 * The number of removed watches after which their events are read. By default, the inotify queue holds 16,384 events.
 */
enum { UNREAD_REMOVALS_MAX = 1024 };

/* A watch that could be dropped. */
struct candidate {
	struct inode *inode;
	/* The watch descriptor, which the kernel assigns in order of creation. */
	int watch;
	/* How much would have to be hashed again if the file is open on the node. */
	uint64_t cost_bytes;
};

static uint64_t estimate_cost_bytes(const struct inode *inode)
{
	if (inode->watch.watchers.count > 0 || inode->handles != NULL)
		return UINT64_MAX;
	return inode->remote.has_content ? inode->status.stx_size : 0;
}

static int compare_age(const void *left, const void *right)
{
	const struct candidate *one = left, *other = right;
	return (one->watch > other->watch) - (one->watch < other->watch);
}

static int compare_cost(const void *left, const void *right)
{
	const struct candidate *one = left, *other = right;
	if (one->cost_bytes == other->cost_bytes)
		return compare_age(left, right);
	return one->cost_bytes < other->cost_bytes ? -1 : 1;
}

/*
 * Returns the file watches, oldest first, except that the most expensive quarter comes last. A job's libraries have
 * its oldest watches, and stay in use while it reads its data.
 */
static struct candidate *rank_candidates(const struct watch_set *watches)
{
	struct candidate *candidates = allocate(watches->file_count, sizeof *candidates);
	size_t count = 0;
	MAP_FOR_EACH (struct inode, inode, &watches->inodes)
		if (!S_ISDIR(inode->status.stx_mode))
			candidates[count++] =
				(struct candidate){inode, inode->watch.id, estimate_cost_bytes(inode)};
	qsort(candidates, count, sizeof *candidates, compare_cost);
	qsort(candidates, count - count / 4, sizeof *candidates, compare_age);
	return candidates;
}

static bool can_keep_content(const struct inode *inode)
{
	/* The node cannot tell whether a file is open on a system mount. */
	if (!inode->remote.has_content || inode->handles != NULL || inode->remote.is_on_system_mount)
		return false;
	bool is_covered_by_directory = inode->status.stx_nlink == 1 && inode->dentries.first != NULL &&
	                               inode->dentries.first->directory->watch.id >= 0;
	return is_covered_by_directory && !inode->remote.is_racy && !has_young_ctime(inode);
}

/* Returns false if a watched file certainly has no writer, or if that cannot be tested for (can_detect_writers). */
static bool may_be_written(struct filesystem *fs, struct inode *inode)
{
	/* open_file tests for a writer, and updates the flag. */
	if (inode->watch.may_have_writer && open_inode(fs, inode) == 0)
		close(open_file(fs, inode, O_RDONLY));
	return inode->watch.may_have_writer;
}

static void drop_watch(struct filesystem *fs, struct inode *inode)
{
	if (inode->remote.has_content)
		fs->watches->last_eviction_ms = now_ms();
	if (!can_keep_content(inode) || may_be_written(fs, inode)) {
		evict_file_watch(fs, inode);
		return;
	}
	warn_watchers(fs, inode);
	require_revalidation(fs, inode);
	unwatch_inode(fs, inode);
}

void run_watch_eviction(struct filesystem *fs, void *unused)
{
	(void)unused;
	/* The events of a removed watch are ignored. */
	handle_local_changes(fs);
	size_t count = fs->watches->file_count;
	/* A data set on one disk must not take the last watches of the programs on another. */
	if (count >= fs->server->watch_budget->counts[WATCH_FILE] / fs->server->worker_count) {
		struct candidate *candidates = rank_candidates(fs->watches);
		for (size_t i = 0; i < count / 4; i += 1) {
			drop_watch(fs, candidates[i].inode);
			drain_removal_events(fs);
		}
		free(candidates);
	}
	fs->watches->is_evicting = false;
}

void drain_removal_events(struct filesystem *fs)
{
	if (fs->watches->removal_count < UNREAD_REMOVALS_MAX)
		return;
	fs->watches->removal_count = 0;
	distribute_events(fs->server);
}

void revalidate_content(struct filesystem *fs, struct inode *inode)
{
	struct statx status;
	if (!needs_revalidation(inode))
		return;
	/* The watch comes first, so that it reports whatever the other two steps miss. */
	bool is_verified = open_inode(fs, inode) == 0 && watch_inode(fs, inode) &&
	                   !may_be_written(fs, inode) && stat_file(inode->descriptor, "", &status) == 0;
	if (is_verified)
		invalidate_if_changed(fs, inode, &status);
	finish_revalidation(fs, inode, is_verified);
}
