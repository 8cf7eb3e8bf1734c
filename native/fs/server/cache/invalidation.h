/*
 * Makes the remote node drop cached dentries, attributes, content and listings. None of these functions accesses a
 * file; the coherence layer decides when a change calls for them.
 */
#ifndef DSH_SERVER_INVALIDATION_H
#define DSH_SERVER_INVALIDATION_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"
#include "server/runtime/output.h"

/* Invalidates the remote kernel's dentry for `name` in `directory`. */
void invalidate_dentry(struct filesystem *fs, const struct inode *directory, const char *name);
/* Invalidates the remote kernel's attributes and content for an inode, if it has cached any. */
void invalidate_inode(struct filesystem *fs, struct inode *inode);
/* Invalidates an inode whose file is not known to have changed. The node then expects to have its content. */
void expire_inode(struct filesystem *fs, struct inode *inode);
/* Invalidates only the attributes. The node keeps the content, but does not use it until finish_revalidation. */
void require_revalidation(struct filesystem *fs, struct inode *inode);
/* Returns true between require_revalidation and finish_revalidation. */
bool needs_revalidation(const struct inode *inode);
/* Lets the node use the content that it has kept, or makes it drop that content unless `is_verified`. */
void finish_revalidation(struct filesystem *fs, struct inode *inode, bool is_verified);
/* Makes the node drop the data that it has cached for writes that will never be performed. */
void drop_refused_data(struct filesystem *fs, struct inode *inode);
/*
 * Notifies the remote node that this inode and its descendants have been removed or replaced, although stale
 * dentries may still lead to them.
 */
void report_replaced(struct filesystem *fs, const struct inode *inode);
/* Updates the node's listing of a directory, if it has one. After a remote change, update the dentry first. */
void report_name_change(struct filesystem *fs, struct inode *directory, const char *name,
                        enum name_change change);
/* Makes the node drop its listing of a directory, if it has one, because changes to it may go unnoticed. */
void revoke_listing(struct filesystem *fs, struct inode *directory);
/* Makes the node evict all dentries that no process uses. Any thread may call this function. */
void request_prune(struct server *server);
/* Sets the inode's mask of `enum inode_hint`, and tells the remote node if it has changed. */
void set_inode_hints(struct filesystem *fs, struct inode *inode, uint32_t hints);
/* Records that the node is about to get content, or has written some, while the file has its cached status. */
void record_cached_content(struct inode *inode);
/* Returns true if a further change to the file could leave its cached ctime as it is. */
bool has_young_ctime(const struct inode *inode);

#endif
