/*
 * Builds the notifications that invalidate the kernel's caches, and queues them for a connection's notifiers.
 *
 * A barrier delays a task until the kernel has processed earlier invalidations. Each connection has its own queues,
 * so a barrier is added to every queue that is not empty, and the last one to reach it completes the task.
 */
#include "invalidations.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "wire/wire.h"

struct barrier {
	/* The number of threads that have not reached the barrier yet, including the main thread. */
	size_t pending_count;
	struct task task;
};

static void write_notification(void *context, void *data)
{
	const struct task_queue *notifier = context;
	const struct fuse_out_header *notification = data;
	if (write(notifier->descriptor, notification, notification->len) < 0) {
		/* The kernel has already evicted the inode. */
	}
}

void queue_notification(struct task_queue *notifier, const struct fuse_out_header *notification)
{
	void *copy = copy_bytes(notification, notification->len);
	task_queue_add(notifier, (struct task){.run = write_notification, .context = notifier, .data = copy});
}

void broadcast_invalidation(const struct connections *connections, const struct fuse_out_header *notification)
{
	/* Both kinds of invalidation start with a nodeid. */
	uint64_t filesystem = *(const uint64_t *)(notification + 1) >> FILESYSTEM_SHIFT;
	bool is_content = notification->error == FUSE_NOTIFY_INVAL_INODE;
	for (size_t i = 0; i < connections->count; i += 1) {
		struct connection *each = connections->all[i];
		/* Only system mounts cache foreign inodes. */
		if (each->filesystem == filesystem || (each->has_foreign_inodes && each->system_bit != 0))
			queue_notification(is_content ? &each->content_notifier : &each->dentry_notifier,
			                   notification);
	}
}

void queue_inode_invalidation(struct task_queue *notifier, uint64_t nodeid)
{
	struct inode_invalidation message = {{sizeof message, FUSE_NOTIFY_INVAL_INODE, 0}, {.ino = nodeid}};
	queue_notification(notifier, &message.header);
}

struct dentry_invalidation make_dentry_invalidation(uint64_t directory, const char *name)
{
	struct dentry_invalidation message = {.header.error = FUSE_NOTIFY_INVAL_ENTRY,
	                                      .body.parent = directory};
	message.body.namelen = (uint32_t)strnlen(name, NAME_MAX);
	memcpy(message.name, name, message.body.namelen);
	message.header.len =
		(uint32_t)(sizeof message.header + sizeof message.body) + message.body.namelen + 1;
	return message;
}

static void reach_barrier(void *context, void *data)
{
	struct barrier *barrier = context;
	(void)data;
	if (--barrier->pending_count > 0)
		return;
	barrier->task.complete(barrier->task.context, barrier->task.data);
	free(barrier->task.data);
	free(barrier);
}

static void wait_for_notifier(struct barrier *barrier, struct task_queue *notifier)
{
	if (task_queue_is_idle(notifier))
		return;
	barrier->pending_count += 1;
	task_queue_add(notifier, (struct task){.complete = reach_barrier, .context = barrier});
}

void barrier_add(const struct connections *connections, enum barrier_scope scope, struct task task)
{
	struct barrier *barrier = copy_bytes(&(struct barrier){1, task}, sizeof *barrier);
	for (size_t i = 0; i < connections->count; i += 1) {
		wait_for_notifier(barrier, &connections->all[i]->content_notifier);
		if (scope == BARRIER_ALL)
			wait_for_notifier(barrier, &connections->all[i]->dentry_notifier);
	}
	reach_barrier(barrier, NULL);
}

bool is_invalidating_content(const struct connections *connections)
{
	for (size_t i = 0; i < connections->count; i += 1)
		if (!task_queue_is_idle(&connections->all[i]->content_notifier))
			return true;
	return false;
}
