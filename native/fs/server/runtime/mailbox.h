/* How other threads pass work to the worker of a filesystem. */
#ifndef DSH_SERVER_MAILBOX_H
#define DSH_SERVER_MAILBOX_H

#include <stddef.h>

#include "filesystem.h"

/* A unit of work. It is the first member of the structure that describes the work. */
struct task {
	struct task *next;
	/* Runs the task in the worker of `fs`, and then frees the task or passes it on. */
	void (*run)(struct filesystem *fs, struct task *task);
};

/* A function that post_call runs in the worker of `fs`. `argument` lasts until it returns. */
typedef void worker_function(struct filesystem *fs, void *argument);

/* The state through which other threads reach a worker. The server's lock guards all but the atomic members. */
struct mailbox {
	/* The queue of tasks. `last` points to the link at its end. */
	struct task *first;
	struct task **last;
	/* True if there are local changes that the worker has not picked up. */
	bool has_events;
	/* True from interrupt_workers until the worker resets it. */
	atomic_bool is_interrupted;
	/* True once the filesystem has had a task. From then on it gets a share of the descriptor limit. */
	atomic_bool is_used;
	/* When the worker started its current task, or 0. */
	_Atomic int64_t task_start_ms;
	/* The thread's start routine, which receives the filesystem. */
	void *(*run_worker)(void *fs);
	/* Whether the worker thread exists. It starts on demand, and exits when it has been idle for a while. */
	bool is_running;
	/* If the thread could not be started, the time at which the file server gives up. Otherwise 0. */
	int64_t start_deadline_ms;
	pthread_cond_t has_work;
};

/* Initializes a zeroed mailbox. */
void init_mailbox(struct mailbox *mailbox, void *(*run_worker)(void *fs));
/* Appends a task like post_task, for a caller that holds the server's lock. */
void append_task(struct filesystem *fs, struct task *task);
/* Appends a task to the filesystem's queue. Any thread may call this function. */
void post_task(struct filesystem *fs, struct task *task);
/* Posts a task that calls `function` with a copy of the `length` bytes at `argument`. */
void post_call(struct filesystem *fs, worker_function *function, const void *argument, size_t length);
/* Calls post_call for each filesystem that has been used. */
void post_call_to_all(struct server *server, worker_function *function, const void *argument, size_t length);
/* Wakes all workers, even those that wait for a congested send queue, and sets their `is_interrupted`. */
void interrupt_workers(struct server *server);
/*
 * Waits for the next task. Sets `*task` to NULL after events, an interruption or `timeout_ms`, which is -1 for no
 * timeout. Returns false if the worker has been idle, and is to exit.
 */
bool wait_for_work(struct filesystem *fs, int timeout_ms, struct task **task);
/* Starts or wakes the worker, because its mailbox has changed. The caller must hold the server's lock. */
void wake_worker(struct filesystem *fs);
/* Starts the workers for which no thread was available. Call it periodically. */
void retry_worker_starts(struct server *server);
/* Sends MESSAGE_FILESYSTEM_BLOCKED for each worker that is stuck in a task. Call it periodically. */
void report_blocked_workers(struct server *server);
/* Starts a detached thread. Returns false if the system is out of threads. */
bool start_thread(void *(*run)(void *argument), void *argument);

#endif
