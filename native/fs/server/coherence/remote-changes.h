/* Records the remote node's own changes, so that their events do not invalidate its caches. */
#ifndef DSH_SERVER_REMOTE_CHANGES_H
#define DSH_SERVER_REMOTE_CHANGES_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* A filesystem's clock for matching events to remote changes. It ticks each time the inotify queue is drained. */
struct epochs {
	uint64_t current;
	/* The epoch in which the remote node last changed any file. */
	uint64_t last_remote_change;
};

/* Sends the inode's cached attributes to the remote node, before the remote kernel requests them. */
void push_attributes(struct filesystem *fs, struct inode *inode);
/* Records that the remote node has changed an inode. Use it when the response carries the new attributes. */
void record_remote_change(struct filesystem *fs, struct inode *inode);
/* Records that the file server is closing a writable descriptor, whose event must not cost the node its cache. */
void record_own_close(struct filesystem *fs, struct inode *inode);
/*
 * Records a remote change and updates the cached status without pushing it, because more writes will follow.
 */
void refresh_after_write(struct filesystem *fs, struct inode *inode);
/* Records a remote change and pushes the new attributes, which the kernel has dropped and will request. */
void refresh_and_push_attributes(struct filesystem *fs, struct inode *inode);
/*
 * Records a remote change, such as a rename, after which the remote kernel retains the file's attributes. Such
 * a change should only update the ctime and lower the link count by `removed_links`. If anything else in the
 * status differs, invalidates the inode. Finally, pushes the new attributes.
 */
void reconcile_remote_change(struct filesystem *fs, struct inode *inode, uint32_t removed_links);
/*
 * Accepts the status of a file whose mode, owner, times or link count the remote node has just changed, so that the
 * node keeps the content. It does nothing if the content may have changed too.
 */
void adopt_metadata_change(struct filesystem *fs, struct inode *inode);

#endif
