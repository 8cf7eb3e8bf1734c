/*
 * Task queues: threads that make, in order, the system calls that the main thread must not wait for. For example,
 * writing a notification blocks while a lookup in the same directory is pending. The main thread delivers the
 * response to that lookup, so it would deadlock if it made the call itself.
 */
#ifndef DSH_TASK_QUEUE_H
#define DSH_TASK_QUEUE_H

#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <stdint.h>

/* A unit of work, like that of uv_queue_work in libuv. Either function may be NULL. */
struct task {
	/* The function that runs on the queue's thread. */
	void (*run)(void *context, void *data);
	/* The function that runs on the main thread afterward. The queue waits for it, which preserves the order. */
	void (*complete)(void *context, void *data);
	void *context;
	/* An allocation that is freed with the task, or NULL. */
	void *data;
	struct task *next;
};

/* A thread and its tasks. */
struct task_queue {
	/* The descriptor that the tasks use, in the thread's private descriptor table (watchdog.h), or -1. */
	int descriptor;
	/* The thread's ID, as it appears in FUSE requests. */
	uint32_t thread_id;
	/* An errno value if the thread failed to initialize, otherwise 0. */
	int error;
	sem_t started;
	/* The semaphore that the main thread posts once it has completed the first task. */
	sem_t completed;
	pthread_mutex_t lock;
	/* The condition that is signaled when a task has been added or removed. */
	pthread_cond_t has_changed;
	/* The list of tasks, of which the first is in progress. `last` is valid only while there are any. */
	struct task *first;
	struct task *last;
};

/*
 * Prepares for task_queue_start. Returns a descriptor that is readable while a task awaits complete_task, or -1 with
 * errno set.
 */
int open_task_completions(void);
/* Starts the queue's thread, which gets its own copy of `descriptor`. Returns false and sets errno on failure. */
bool task_queue_start(struct task_queue *queue, int descriptor);
/* Appends a task to the queue. */
void task_queue_add(struct task_queue *queue, struct task task);
/* Completes a task of any queue, on the main thread. Returns false if none is ready within the timeout. */
bool complete_task(int timeout_ms);
/* Returns true if no task is queued or in progress. */
bool task_queue_is_idle(struct task_queue *queue);
/* Waits until the queue is idle. Returns false on a timeout. */
bool task_queue_wait_until_idle(struct task_queue *queue, int timeout_ms);

#endif
