/* Invalidates a file whenever a fresh status shows that it has changed. */
#ifndef DSH_SERVER_REVALIDATION_H
#define DSH_SERVER_REVALIDATION_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* Returns true if two statuses of one file show no change that the remote kernel could see. */
bool is_unchanged(const struct statx *cached, const struct statx *current);
/* Invalidates the inode if its current status differs from the cached one. */
void invalidate_if_changed(struct filesystem *fs, struct inode *inode, const struct statx *current);
/* Replaces the cached status, and invalidates the inode even if that status is the same. */
void invalidate_with_status(struct filesystem *fs, struct inode *inode, const struct statx *current);
/* Records the status that a response is about to send to the kernel, invalidating stale content first. */
void record_sent_attributes(struct filesystem *fs, struct inode *inode, const struct statx *status);

#endif
