/* Sends invalidations and hints, and records what the remote node still holds. */
#include "invalidation.h"

#include <limits.h>
#include <string.h>

#include "clock.h"
#include "server/inodes/inode-table.h"
#include "server/protocol/id-map.h"

/*
 * The age up to which a ctime counts as young. It covers the coarsest timestamps, of two seconds, and some skew of an
 * NFS server's clock.
 */
enum { RACY_SECONDS = 3 };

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
	send_message(fs->server->output, MESSAGE_INVALIDATE, &message, sizeof message, name, length + 1);
}

/* Records that the file's permissions or extended attributes may have changed. */
static void expire_permissions(struct filesystem *fs, struct inode *inode)
{
	inode->access.is_probed = false;
	/* The remote kernel may ask for an extended attribute without requesting the attributes first. */
	set_inode_hints(fs, inode, inode->remote.hints | HINT_HAS_XATTRS);
	const struct id_map *ids = fs->server->ids;
	uint32_t changed_bits = inode->access.shown_mode ^ inode->status.stx_mode;
	if (!is_single_id(ids) || (changed_bits & (S_ISVTX | S_IWGRP | S_IWOTH)) == 0)
		return;
	/* The owner that is shown for another user's file depends on its directory (access/ownership.c). */
	for (const struct dentry *entry = inode->children.first; entry != NULL; entry = entry->siblings.next)
		if (entry->inode != NULL && entry->inode->status.stx_uid != ids->own_ids[USER_ID])
			invalidate_inode(fs, entry->inode);
}

static void send_inode_invalidation(struct filesystem *fs, struct inode *inode, int64_t offset,
                                    int64_t length)
{
	expire_permissions(fs, inode);
	expedite_content(fs->server->output, inode->nodeid);
	struct fuse_notify_inval_inode_out body = {.ino = inode->nodeid, .off = offset, .len = length};
	struct fuse_out_header header = {.len = sizeof header + sizeof body,
	                                 .error = FUSE_NOTIFY_INVAL_INODE};
	send_message(fs->server->output, MESSAGE_INVALIDATE, &header, sizeof header, &body, sizeof body);
}

static void drop_remote_copy(struct filesystem *fs, struct inode *inode, int64_t length)
{
	/*
	 * Skip an inode that has already been invalidated. A second invalidation could arrive right after a
	 * response about the inode, and the kernel would then discard that response.
	 */
	if (!inode->remote.is_cached)
		return;
	inode->remote.is_cached = inode->program.is_change_reported = false;
	inode->remote.has_content = inode->remote.is_racy = false;
	send_inode_invalidation(fs, inode, 0, length);
}

void invalidate_inode(struct filesystem *fs, struct inode *inode)
{
	/* A length of 0 invalidates the whole file. */
	drop_remote_copy(fs, inode, 0);
}

void expire_inode(struct filesystem *fs, struct inode *inode)
{
	drop_remote_copy(fs, inode, EXPIRY_LENGTH);
}

void require_revalidation(struct filesystem *fs, struct inode *inode)
{
	set_inode_hints(fs, inode, inode->remote.hints | HINT_NEEDS_REVALIDATION);
	send_inode_invalidation(fs, inode, ATTRIBUTES_ONLY_OFFSET, EXPIRY_LENGTH);
}

bool needs_revalidation(const struct inode *inode)
{
	return (inode->remote.hints & HINT_NEEDS_REVALIDATION) != 0;
}

void finish_revalidation(struct filesystem *fs, struct inode *inode, bool is_verified)
{
	if (!is_verified)
		expire_inode(fs, inode);
	set_inode_hints(fs, inode, inode->remote.hints & ~(uint32_t)HINT_NEEDS_REVALIDATION);
}

void drop_refused_data(struct filesystem *fs, struct inode *inode)
{
	inode->remote.is_cached = true;
	invalidate_inode(fs, inode);
}

/*
 * Sends MESSAGE_REPLACED for an inode and its descendants. The depth is bounded, because a node can nest directories
 * at will, and stale dentries can form a cycle.
 */
static void report_tree_replaced(struct filesystem *fs, const struct inode *inode, unsigned depth)
{
	send_message(fs->server->output, MESSAGE_REPLACED, &inode->nodeid, sizeof inode->nodeid, NULL, 0);
	for (const struct dentry *entry = inode->children.first; entry != NULL && depth < PATH_MAX / 2;
	     entry = entry->siblings.next)
		/* Following only each inode's first name visits it once. */
		if (entry->inode != NULL &&
		    (entry->inode->dentries.first == entry || entry->inode->children.first == NULL))
			report_tree_replaced(fs, entry->inode, depth + 1);
}

void report_replaced(struct filesystem *fs, const struct inode *inode)
{
	report_tree_replaced(fs, inode, 0);
}

void report_name_change(struct filesystem *fs, struct inode *directory, const char *name,
                        enum name_change change)
{
	struct dentry *entry = dentry_find(fs->inodes, directory, name);
	if (entry != NULL && change == NAME_CREATED_REMOTELY)
		entry->is_created_remotely = true;
	if (directory->remote.listed_views == 0)
		return;
	struct changed_name message = {directory->nodeid, change};
	send_message(fs->server->output, MESSAGE_NAME_CHANGED, &message, sizeof message, name,
	             strlen(name) + 1);
	fs->server->output->invalidation_count += change == NAME_CREATED_LOCALLY;
	/* This bounds the node's memory, and the messages that a busy directory causes while nobody uses it. */
	if (--directory->remote.listing_changes_left == 0)
		revoke_listing(fs, directory);
}

void revoke_listing(struct filesystem *fs, struct inode *directory)
{
	if (directory->remote.listed_views == 0)
		return;
	directory->remote.listed_views = 0;
	send_message(fs->server->output, MESSAGE_LISTING_REVOKED, &directory->nodeid,
	             sizeof directory->nodeid, NULL, 0);
	fs->server->output->invalidation_count += 1;
}

void request_prune(struct server *server)
{
	server->last_prune_ms = now_ms();
	send_control(server->output, CONTROL_ID_IGNORED, "prune");
}

void set_inode_hints(struct filesystem *fs, struct inode *inode, uint32_t hints)
{
	if (inode->remote.hints == hints)
		return;
	if ((inode->remote.hints ^ hints) & HINT_PRIVATE)
		expedite_content(fs->server->output, inode->nodeid);
	send_message(fs->server->output, MESSAGE_HINTS, &(struct inode_hints){inode->nodeid, hints},
	             sizeof(struct inode_hints), NULL, 0);
	inode->remote.hints = hints;
}

/*
 * Records that the node has the file's content, and whether that content is racy. Without a watch, only a new status
 * reveals a change, and a change within one tick of the filesystem's clock leaves none. So content that is younger
 * than that is "racy", as git calls it, and the next revalidation drops it.
 */
void record_cached_content(struct inode *inode)
{
	inode->remote.is_cached = inode->remote.has_content = true;
	inode->remote.is_racy |= inode->watch.id < 0 && has_young_ctime(inode);
}

bool has_young_ctime(const struct inode *inode)
{
	return inode->status.stx_ctime.tv_sec >= wall_clock_ms() / 1000 - RACY_SECONDS;
}
