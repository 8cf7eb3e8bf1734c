/* Compares a file's current status with the one that the remote kernel has cached. */
#include "revalidation.h"

#include "program-changes.h"
#include "server/cache/invalidation.h"
#include "server/inodes/file-status.h"

bool is_unchanged(const struct statx *cached, const struct statx *current)
{
	return cached->stx_size == current->stx_size && cached->stx_mode == current->stx_mode &&
	       cached->stx_nlink == current->stx_nlink && cached->stx_uid == current->stx_uid &&
	       cached->stx_gid == current->stx_gid && is_same_time(&cached->stx_mtime, &current->stx_mtime) &&
	       is_same_time(&cached->stx_ctime, &current->stx_ctime);
}

void invalidate_if_changed(struct filesystem *fs, struct inode *inode, const struct statx *current)
{
	if (is_unchanged(&inode->status, current))
		return;
	report_if_overwritten(fs, inode, current, 0);
	/* The file may have become protected. The next OPEN evaluates the rules. */
	if (S_ISREG(current->stx_mode) && is_owner_only(current->stx_mode) &&
	    !(inode->remote.hints & HINT_PRIVATE))
		set_inode_hints(fs, inode, inode->remote.hints | HINT_PROTECTED | HINT_PRIVATE);
	invalidate_with_status(fs, inode, current);
}

void invalidate_with_status(struct filesystem *fs, struct inode *inode, const struct statx *current)
{
	/* After chmod(2), link(2) or lost events, the node should look in its disk cache before it asks for content. */
	bool is_probably_same = !has_young_ctime(inode) && inode->status.stx_size == current->stx_size &&
	                        is_same_time(&inode->status.stx_mtime, &current->stx_mtime);
	inode->status = *current;
	if (is_probably_same)
		expire_inode(fs, inode);
	else
		invalidate_inode(fs, inode);
}

void record_sent_attributes(struct filesystem *fs, struct inode *inode, const struct statx *status)
{
	/* Events invalidate a directory's listing, unless it was read without a watch. */
	if (S_ISDIR(status->stx_mode) && !inode->remote.has_content)
		inode->status = *status;
	else
		invalidate_if_changed(fs, inode, status);
	/* A writer's requests for the size would each cost it its cached pages. */
	if (inode->remote.is_racy && inode->handles == NULL)
		expire_inode(fs, inode);
	inode->remote.is_cached = true;
	inode->remote.is_on_system_mount |= fs->is_system_mount;
}
