/* Invalidation of the kernel's dentries, attributes and pages. */
#ifndef DSH_INVALIDATIONS_H
#define DSH_INVALIDATIONS_H

#include <limits.h>

#include "connections.h"
#include "kernel-abi.h"

/* A FUSE notification that invalidates a dentry. */
struct dentry_invalidation {
	struct fuse_out_header header;
	struct fuse_notify_inval_entry_out body;
	char name[NAME_MAX + 1];
};

/* Queues a copy of a notification. */
void queue_notification(struct task_queue *notifier, const struct fuse_out_header *notification);
/* Queues an invalidation for each connection that may have cached the inode. */
void broadcast_invalidation(const struct connections *connections,
                            const struct fuse_out_header *notification);
/* Queues the invalidation of an inode's attributes and content. */
void queue_inode_invalidation(struct task_queue *notifier, uint64_t nodeid);
/* Returns the notification for a name in a directory. */
struct dentry_invalidation make_dentry_invalidation(uint64_t directory, const char *name);

#endif
