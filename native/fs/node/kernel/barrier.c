/*
 * Delays a task until the kernel has processed earlier invalidations. Each connection has its own queues, so a
 * barrier is added to every queue that is not empty, and the last one to reach it completes the task.
 */
#include "barrier.h"

#include <stdlib.h>

#include "memory.h"

struct barrier {
	/* The number of threads that have not reached the barrier yet, including the main thread. */
	size_t pending_count;
	struct task task;
};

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
