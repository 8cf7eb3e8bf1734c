/*
 * Invalidation of the kernel's dentries, attributes and pages, and the barriers that keep a response or a control
 * command from overtaking it.
 */
#ifndef DSH_INVALIDATIONS_H
#define DSH_INVALIDATIONS_H

#include <limits.h>

#include "connections.h"
#include "kernel-abi.h"

/* A FUSE_NOTIFY_INVAL_INODE. */
struct inode_invalidation {
	struct fuse_out_header header;
	struct fuse_notify_inval_inode_out body;
};

/* A FUSE notification that invalidates a dentry. */
struct dentry_invalidation {
	struct fuse_out_header header;
	struct fuse_notify_inval_entry_out body;
	char name[NAME_MAX + 1];
};

/* The invalidations that a barrier waits for. */
enum barrier_scope { BARRIER_CONTENT, BARRIER_ALL };

/* Queues a copy of a notification. */
void queue_notification(struct task_queue *notifier, const struct fuse_out_header *notification);
/* Queues an invalidation for each connection that may have cached the inode. */
void broadcast_invalidation(const struct connections *connections,
                            const struct fuse_out_header *notification);
/* Queues the invalidation of an inode's attributes and content. */
void queue_inode_invalidation(struct task_queue *notifier, uint64_t nodeid);
/* Returns the notification for a name in a directory. */
struct dentry_invalidation make_dentry_invalidation(uint64_t directory, const char *name);
/* Completes a task once the queued invalidations in `scope` are done, which may be at once. Ignores its `run`. */
void barrier_add(const struct connections *connections, enum barrier_scope scope, struct task task);
/* Returns true if a barrier with BARRIER_CONTENT would have to wait. */
bool is_invalidating_content(const struct connections *connections);

#endif
