/* Starts a worker thread and tracks its deadlines. */
#include "worker.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "clock.h"
#include "descriptors.h"

enum {
	NOTICE_AFTER_MS = 3000,
	/*
	 * Extra time that is added to the worker's timeout. The work function enforces the same timeout itself,
	 * and the extra time lets it report its own error first. The extended deadline expires only if the
	 * function hangs.
	 */
	GRACE_MS = 500,
};

static void *thread_main(void *argument)
{
	struct worker *worker = argument;
	worker->work(worker->argument);
	eventfd_write(worker->done_eventfd, 1);
	return NULL;
}

bool worker_start(struct worker *worker, void (*work)(void *argument), void *argument)
{
	*worker = (struct worker){
		.done_eventfd = eventfd(0, EFD_CLOEXEC),
		.work = work,
		.argument = argument,
		.notice_at_ms = NEVER,
		.deadline_ms = NEVER,
	};
	if (worker->done_eventfd < 0)
		return false;
	int error = pthread_create(&worker->thread, NULL, thread_main, worker);
	if (error == 0)
		return true;
	close_descriptor(&worker->done_eventfd);
	errno = error;
	return false;
}

void worker_set_timeout(struct worker *worker, uint64_t timeout_ms)
{
	worker->notice_at_ms = now_ms() + NOTICE_AFTER_MS;
	worker->deadline_ms = timeout_ms == 0 ? NEVER : now_ms() + (int64_t)timeout_ms + GRACE_MS;
}

int64_t worker_due_ms(const struct worker *worker)
{
	return worker->notice_at_ms < worker->deadline_ms ? worker->notice_at_ms : worker->deadline_ms;
}

enum worker_state worker_poll(struct worker *worker)
{
	struct pollfd done_eventfd = {.fd = worker->done_eventfd, .events = POLLIN};
	if (poll(&done_eventfd, 1, 0) > 0) {
		pthread_join(worker->thread, NULL);
		close_descriptor(&worker->done_eventfd);
		return WORKER_DONE;
	}
	if (now_ms() >= worker->deadline_ms)
		return WORKER_TIMED_OUT;
	if (now_ms() < worker->notice_at_ms)
		return WORKER_RUNNING;
	worker->notice_at_ms = NEVER;
	return WORKER_SLOW;
}
