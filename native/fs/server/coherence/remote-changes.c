/*
 * Tracks the changes that the remote node makes itself. After a change, the remote kernel drops the file's
 * attributes and soon requests them again. To save that round trip, the file server "pushes" the attributes: it
 * sends them unrequested, ahead of the response.
 */
#include "remote-changes.h"

#include "revalidation.h"
#include "server/access/export-policy.h"
#include "server/access/ownership.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"

void push_attributes(struct filesystem *fs, struct inode *inode)
{
	/*
	 * Push nothing for a request from the read-only mount of program directories. That mount shows other
	 * file owners than the main mount does (ownership.c), and no file can be changed through it anyway.
	 */
	if (is_mounted_read_only(fs))
		return;
	inode->remote.is_cached = true;
	struct pushed_attributes pushed = {.nodeid = inode->nodeid, .request_count = fs->request_count};
	const struct statx *status = &inode->status;
	pushed.attributes.attr_valid =
		is_change_detectable(inode, status) && !has_setid_bits(status) ? FOREVER_SECONDS : 0;
	to_fuse_attributes(fs, inode, status, &pushed.attributes.attr);
	send_message(fs->server->output, MESSAGE_ATTRIBUTES, &pushed, sizeof pushed, NULL, 0);
}

void record_remote_change(struct filesystem *fs, struct inode *inode)
{
	/* The new ctime would hide an earlier local change. */
	if (needs_revalidation(inode))
		finish_revalidation(fs, inode, false);
	inode->epochs.remote_change = fs->epochs->last_remote_change = fs->epochs->current;
	inode->remote.is_cached = true;
	expedite_content(fs->server->output, inode->nodeid);
}

void record_own_close(struct filesystem *fs, struct inode *inode)
{
	inode->epochs.close = fs->epochs->current;
	record_remote_change(fs, inode);
}

void refresh_after_write(struct filesystem *fs, struct inode *inode)
{
	struct statx status;
	record_remote_change(fs, inode);
	map_clear(&inode->program.block_hashes);
	inode->epochs.write = fs->epochs->current;
	if (inode->descriptor < 0 || stat_file(inode->descriptor, "", &status) != 0)
		return;
	retain_permissions(inode, &status);
	inode->status = status;
	if (S_ISREG(status.stx_mode))
		record_cached_content(inode);
}

void refresh_and_push_attributes(struct filesystem *fs, struct inode *inode)
{
	refresh_after_write(fs, inode);
	push_attributes(fs, inode);
}

void reconcile_remote_change(struct filesystem *fs, struct inode *inode, uint32_t removed_links)
{
	struct statx status;
	record_remote_change(fs, inode);
	if (inode->descriptor < 0 || stat_file(inode->descriptor, "", &status) != 0) {
		invalidate_inode(fs, inode);
		return;
	}
	/* A removed directory loses both of its links. */
	inode->status.stx_nlink = status.stx_nlink == 0 ? 0 : inode->status.stx_nlink - removed_links;
	inode->status.stx_ctime = status.stx_ctime;
	invalidate_if_changed(fs, inode, &status);
	push_attributes(fs, inode);
}

void adopt_metadata_change(struct filesystem *fs, struct inode *inode)
{
	struct statx status, *cached = &inode->status;
	/* The response does not reach the second inode that the kernel has on a system mount. */
	if (!S_ISREG(cached->stx_mode) || inode->remote.is_on_system_mount || inode->descriptor < 0 ||
	    stat_file(inode->descriptor, "", &status) != 0 || status.stx_size != cached->stx_size ||
	    !is_same_time(&status.stx_mtime, &cached->stx_mtime))
		return;
	bool has_new_mode = status.stx_mode != cached->stx_mode;
	inode->program.was_program = may_be_program(inode);
	*cached = status;
	if (has_new_mode)
		update_access_hints(fs, inode);
}
