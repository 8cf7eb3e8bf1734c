/*
 * Keeps the remote kernel's dentry, attribute and page caches coherent by sending invalidations, and bounds the
 * number of cached dentries.
 */
#include <limits.h>
#include <string.h>

#include "clock.h"
#include "server/runtime/filesystem.h"

enum {
	/* Above this count, unused dentries are evicted. Each costs half a kilobyte, including its inode. */
	DENTRIES_SOFT_LIMIT = 250 * 1000,
	/*
	 * A hard limit, so that a remote node that never evicts dentries cannot exhaust the local node's
	 * memory.
	 */
	DENTRIES_HARD_LIMIT = 4 * DENTRIES_SOFT_LIMIT,
	/* Covers the coarsest timestamps, of two seconds, and some skew of an NFS server's clock. */
	RACY_SECONDS = 3,
};

void invalidate_dentry(struct filesystem *fs, const struct inode *directory, const char *name)
{
	uint32_t length = (uint32_t)strlen(name);
	struct {
		struct fuse_out_header header;
		struct fuse_notify_inval_entry_out body;
	} message = {
		{.len = (uint32_t)sizeof message + length + 1, .error = FUSE_NOTIFY_INVAL_ENTRY},
		{.parent = directory->nodeid, .namelen = length},
	};
	send_message(fs->server, MESSAGE_INVALIDATE, &message, sizeof message, name, length + 1);
}

static void send_inode_invalidation(struct filesystem *fs, struct inode *inode, int64_t length)
{
	/*
	 * Skip an inode that has already been invalidated. A second invalidation could arrive right after a
	 * response about the inode, and the kernel would then discard that response.
	 */
	if (!inode->is_cached_remotely)
		return;
	inode->is_cached_remotely = inode->is_change_reported = false;
	inode->has_cached_content = inode->is_racy = false;
	expire_permissions(fs, inode);
	expedite_content(fs->server, inode->nodeid);
	struct fuse_notify_inval_inode_out body = {.ino = inode->nodeid, .len = length};
	struct fuse_out_header header = {.len = sizeof header + sizeof body,
	                                 .error = FUSE_NOTIFY_INVAL_INODE};
	send_message(fs->server, MESSAGE_INVALIDATE, &header, sizeof header, &body, sizeof body);
}

void invalidate_inode(struct filesystem *fs, struct inode *inode)
{
	/* A length of 0 invalidates the whole file. */
	send_inode_invalidation(fs, inode, 0);
}

void expire_inode(struct filesystem *fs, struct inode *inode)
{
	send_inode_invalidation(fs, inode, EXPIRY_LENGTH);
}

/* The depth is bounded, because a node can nest directories at will, and stale dentries can form a cycle. */
static void report_tree_replaced(struct filesystem *fs, const struct inode *inode, unsigned depth)
{
	send_message(fs->server, MESSAGE_REPLACED, &inode->nodeid, sizeof inode->nodeid, NULL, 0);
	for (const struct dentry *entry = inode->children; entry != NULL && depth < PATH_MAX / 2;
	     entry = entry->next)
		/* Following only each inode's first name visits it once. */
		if (entry->inode != NULL &&
		    (entry->inode->dentries == entry || entry->inode->children == NULL))
			report_tree_replaced(fs, entry->inode, depth + 1);
}

void report_replaced(struct filesystem *fs, const struct inode *inode)
{
	report_tree_replaced(fs, inode, 0);
}

bool is_same_time(const struct statx_timestamp *one, const struct statx_timestamp *other)
{
	return one->tv_sec == other->tv_sec && one->tv_nsec == other->tv_nsec;
}

static bool is_unchanged(const struct statx *cached_attributes, const struct statx *current)
{
	return cached_attributes->stx_size == current->stx_size &&
	       cached_attributes->stx_mode == current->stx_mode &&
	       cached_attributes->stx_nlink == current->stx_nlink &&
	       cached_attributes->stx_uid == current->stx_uid &&
	       cached_attributes->stx_gid == current->stx_gid &&
	       is_same_time(&cached_attributes->stx_mtime, &current->stx_mtime) &&
	       is_same_time(&cached_attributes->stx_ctime, &current->stx_ctime);
}

void invalidate_if_changed(struct filesystem *fs, struct inode *inode, const struct statx *current)
{
	if (is_unchanged(&inode->cached_attributes, current))
		return;
	report_if_overwritten(fs, inode, current, 0);
	/* The file may have become protected. The next OPEN evaluates the rules. */
	if (S_ISREG(current->stx_mode) && is_owner_only(current->stx_mode) && !(inode->hints & HINT_PRIVATE))
		set_inode_hints(fs, inode, inode->hints | HINT_PROTECTED | HINT_PRIVATE);
	inode->cached_attributes = *current;
	invalidate_inode(fs, inode);
}

void record_sent_attributes(struct filesystem *fs, struct inode *inode, const struct statx *status)
{
	/* Events invalidate a directory's listing, unless it was read without a watch. */
	if (S_ISDIR(status->stx_mode) && !inode->has_cached_content)
		inode->cached_attributes = *status;
	else
		invalidate_if_changed(fs, inode, status);
	/* A writer's requests for the size would each cost it its cached pages. */
	if (inode->is_racy && inode->handles == NULL)
		expire_inode(fs, inode);
	inode->is_cached_remotely = true;
	inode->is_on_system_mount |= fs->is_system_mount;
}

/*
 * Without a watch, only a new status reveals a change, and a change within one tick of the filesystem's clock
 * leaves none. So content that is younger than that is "racy", as git calls it, and the next revalidation drops it.
 */
void record_cached_content(struct inode *inode)
{
	inode->is_cached_remotely = inode->has_cached_content = true;
	inode->is_racy |= inode->watch < 0 &&
	                  inode->cached_attributes.stx_ctime.tv_sec >= wall_clock_ms() / 1000 - RACY_SECONDS;
}

/*
 * Evicts all negative dentries. The kernel never sends FORGET for them, so the file server must drop them
 * itself.
 */
static void evict_negative_dentries(struct filesystem *fs)
{
	size_t cursor = 0;
	struct inode *directory;
	while ((directory = map_next(&fs->inodes.by_nodeid, &cursor)) != NULL)
		for (struct dentry *entry = directory->children, *next; entry != NULL; entry = next) {
			next = entry->next;
			if (entry->inode != NULL || entry->mount != NULL)
				continue;
			invalidate_dentry(fs, directory, entry->name);
			dentry_remove(&fs->inodes, entry);
		}
}

/*
 * The file server does not choose the positive dentries to evict, because only the remote kernel knows which
 * are unused. Invalidating a dentry that is in use would detach the mounts on it and break getcwd(3) below it.
 * So the file server sends the `prune` control command, and the remote node evicts them itself.
 */
void limit_dentries(struct filesystem *fs)
{
	size_t count = fs->inodes.dentry_count;
	if (count < DENTRIES_SOFT_LIMIT)
		fs->dentry_threshold = DENTRIES_SOFT_LIMIT;
	if (count < fs->dentry_threshold)
		return;
	/*
	 * Raise the threshold, because the count will not fall at once: FORGETs take a while to arrive, and
	 * dentries that are in use are never evicted.
	 */
	fs->dentry_threshold = count + DENTRIES_SOFT_LIMIT / 4;
	evict_negative_dentries(fs);
	prune_remote_dentries(fs->server);
}

void prune_remote_dentries(struct server *server)
{
	send_message(server, MESSAGE_CONTROL, &(uint32_t){CONTROL_ID_IGNORED}, sizeof(uint32_t), "prune",
	             sizeof "prune");
}

void set_inode_hints(struct filesystem *fs, struct inode *inode, uint32_t hints)
{
	if (inode->hints == hints)
		return;
	if ((inode->hints ^ hints) & HINT_PRIVATE)
		expedite_content(fs->server, inode->nodeid);
	send_message(fs->server, MESSAGE_HINTS, &(struct inode_hints){inode->nodeid, hints},
	             sizeof(struct inode_hints), NULL, 0);
	inode->hints = hints;
}

void forget_inode(struct filesystem *fs, struct inode *inode, uint64_t nlookup)
{
	inode->nlookup -= nlookup < inode->nlookup ? nlookup : inode->nlookup;
	if (inode->nlookup > 0 || inode->handles != NULL || inode->mount != NULL)
		return;
	remember_creation(fs, inode);
	set_inode_hints(fs, inode, 0);
	if (inode->is_in_directory_cache)
		send_message(fs->server, MESSAGE_FORGOTTEN, &inode->nodeid, sizeof inode->nodeid, NULL, 0);
	inode->listed_views = 0;
	unwatch_inode(fs, inode);
	inode_free(&fs->inodes, inode);
}

bool has_room_for_dentries(const struct filesystem *fs, size_t count)
{
	return fs->inodes.dentry_count + count < DENTRIES_SOFT_LIMIT;
}

bool can_add_dentry(const struct filesystem *fs)
{
	return fs->inodes.dentry_count < DENTRIES_HARD_LIMIT;
}
