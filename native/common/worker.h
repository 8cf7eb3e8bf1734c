/*
 * Runs a function in a worker thread while the main thread enforces a timeout. File access needs this, because
 * a system call blocks indefinitely if the NFS server hangs.
 */
#ifndef DSH_WORKER_H
#define DSH_WORKER_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* A worker thread and its deadlines. */
struct worker {
	/* An eventfd that becomes readable when the function returns, or -1 if no function is running. */
	int done_eventfd;
	pthread_t thread;
	void (*work)(void *argument);
	void *argument;
	/* When to tell the user that the work is slow, and when to give up, on the clock of now_ms. */
	int64_t notice_at_ms;
	int64_t deadline_ms;
};

/* The result of worker_poll. */
enum worker_state {
	WORKER_RUNNING,
	WORKER_DONE,
	/* The worker is still running after three seconds, so the user should be notified. Returned only once. */
	WORKER_SLOW,
	/* The timeout has expired. The thread keeps running until the process exits. */
	WORKER_TIMED_OUT,
};

/*
 * Calls `work(argument)` in a new thread, initially without a timeout. Returns false and sets errno on failure.
 */
bool worker_start(struct worker *worker, void (*work)(void *argument), void *argument);
/*
 * Starts the timers after which worker_poll returns WORKER_SLOW and WORKER_TIMED_OUT. A `timeout_ms` of 0 means
 * that the worker never times out.
 */
void worker_set_timeout(struct worker *worker, uint64_t timeout_ms);
/*
 * Returns the time at which worker_poll must next be called, unless `done_eventfd` becomes readable earlier.
 */
int64_t worker_due_ms(const struct worker *worker);
/*
 * Returns the worker's state without blocking. If the function has returned, joins the thread and closes
 * `done_eventfd`.
 */
enum worker_state worker_poll(struct worker *worker);

#endif
