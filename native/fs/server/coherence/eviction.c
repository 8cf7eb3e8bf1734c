/* Evicts dentries, and frees the inodes that the remote kernel has forgotten. */
#include "eviction.h"

#include <sys/param.h>

#include "clock.h"
#include "server/access/path-access.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"

enum {
	/* How long an eviction counts as evidence that the files in use do not fit. */
	RECENT_EVICTION_MS = 10 * 60 * 1000,
	/*
	 * A hard limit, so that a remote node that never evicts dentries cannot exhaust the local node's
	 * memory.
	 */
	DENTRIES_HARD_LIMIT = 1000 * 1000,
};

/*
 * Evicts all negative dentries. The kernel never sends FORGET for them, so the file server must drop them
 * itself.
 */
static void evict_negative_dentries(struct filesystem *fs)
{
	MAP_FOR_EACH (struct inode, directory, &fs->inodes->by_nodeid)
		for (struct dentry *entry = directory->children.first, *next; entry != NULL; entry = next) {
			next = entry->siblings.next;
			if (entry->inode != NULL || entry->mount != NULL)
				continue;
			invalidate_dentry(fs, directory, entry->name);
			dentry_remove(fs->inodes, entry);
		}
}

/*
 * Evicts the negative dentries and requests a prune, if there are too many dentries. The file server does not choose
 * the positive dentries to evict, because only the remote kernel knows which are unused. Invalidating a dentry that
 * is in use would detach the mounts on it and break getcwd(3) below it. So the file server sends the `prune` control
 * command, and the remote node evicts them itself.
 */
void limit_dentries(struct filesystem *fs)
{
	size_t count = fs->inodes->dentry_count, limit = fs->inodes->dentry_limit;
	if (count < limit)
		fs->inodes->dentry_threshold = limit;
	if (count < fs->inodes->dentry_threshold)
		return;
	/*
	 * Raise the threshold, because the count will not fall at once: FORGETs take a while to arrive, and
	 * dentries that are in use are never evicted.
	 */
	fs->inodes->dentry_threshold = count + limit / 4;
	evict_negative_dentries(fs);
	request_prune(fs->server);
}

void forget_inode(struct filesystem *fs, struct inode *inode, uint64_t nlookup)
{
	inode->nlookup -= nlookup < inode->nlookup ? nlookup : inode->nlookup;
	if (inode->nlookup > 0 || inode->handles != NULL || inode->mount != NULL)
		return;
	remember_creation(fs->grants, inode);
	set_inode_hints(fs, inode, 0);
	if (inode->remote.is_in_directory_cache)
		send_message(fs->server->output, MESSAGE_FORGOTTEN, &inode->nodeid, sizeof inode->nodeid,
		             NULL, 0);
	inode->remote.listed_views = 0;
	unwatch_inode(fs, inode);
	inode_free(fs->inodes, inode);
}

static bool is_recent(int64_t eviction_ms)
{
	return eviction_ms != 0 && now_ms() < eviction_ms + RECENT_EVICTION_MS;
}

bool has_evicted_recently(const struct filesystem *fs)
{
	return is_recent(fs->server->last_prune_ms) || is_recent(fs->watches->last_eviction_ms);
}

size_t count_listable_names(const struct filesystem *fs, bool is_speculative)
{
	if (is_speculative && is_recent(fs->server->last_prune_ms))
		return 0;
	size_t limit = is_speculative ? fs->inodes->dentry_limit / 2 : fs->inodes->dentry_limit;
	size_t count = MAX(fs->inodes->dentry_count, fs->inodes->listed_name_count);
	return count < limit ? limit - count : 0;
}

bool can_add_dentry(const struct inode_table *inodes)
{
	return inodes->dentry_count < DENTRIES_HARD_LIMIT;
}
