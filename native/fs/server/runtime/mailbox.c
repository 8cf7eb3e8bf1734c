/* Queues tasks for workers, and starts their threads on demand. */
#include "mailbox.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "clock.h"
#include "diagnostic.h"
#include "memory.h"
#include "output.h"

enum {
	/* How long a worker may be idle before it exits, because a node may see hundreds of mounts. */
	IDLE_MS = 30 * 1000,
	/* How long to retry starting a worker. Other programs may briefly use up the limit on processes. */
	START_TIMEOUT_MS = 60 * 1000,
	/* How long a single task may take before its worker counts as blocked. */
	BLOCKED_MS = 1000,
	/* The size of a thread's stack. musl's default of 128 KiB is too small for recursion over a directory tree. */
	STACK_BYTES = 4 * 1024 * 1024,
};

/* The task of post_call. It counts against the server's backlog. */
struct call {
	struct task task;
	worker_function *function;
	size_t total_bytes;
	_Alignas(uint64_t) uint8_t argument[];
};

void init_mailbox(struct mailbox *mailbox, void *(*run_worker)(void *fs))
{
	mailbox->last = &mailbox->first;
	mailbox->run_worker = run_worker;
	pthread_condattr_t attributes;
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&mailbox->has_work, &attributes);
	pthread_condattr_destroy(&attributes);
}

static void link_task(struct mailbox *mailbox, struct task *task)
{
	task->next = NULL;
	*mailbox->last = task;
	mailbox->last = &task->next;
}

void append_task(struct filesystem *fs, struct task *task)
{
	link_task(fs->mailbox, task);
	wake_worker(fs);
}

void post_task(struct filesystem *fs, struct task *task)
{
	pthread_mutex_lock(&fs->server->lock);
	link_task(fs->mailbox, task);
	bool is_running = fs->mailbox->is_running;
	if (!is_running)
		wake_worker(fs);
	pthread_mutex_unlock(&fs->server->lock);
	/* Signal after unlocking, or the worker would wake up only to wait for the lock. */
	if (is_running)
		pthread_cond_signal(&fs->mailbox->has_work);
}

static void run_call(struct filesystem *fs, struct task *task)
{
	struct call *call = (struct call *)task;
	call->function(fs, call->argument);
	fs->server->backlog_bytes -= call->total_bytes;
	free(call);
}

void post_call(struct filesystem *fs, worker_function *function, const void *argument, size_t length)
{
	struct call *call = allocate(1, sizeof *call + length);
	*call = (struct call){{.run = run_call}, function, sizeof *call + length};
	memcpy(call->argument, argument, length);
	fs->server->backlog_bytes += call->total_bytes;
	post_task(fs, &call->task);
}

void post_call_to_all(struct server *server, worker_function *function, const void *argument, size_t length)
{
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next)
		if (fs->mailbox->is_used)
			post_call(fs, function, argument, length);
}

void interrupt_workers(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next) {
		fs->mailbox->is_interrupted = fs->mailbox->is_used;
		if (fs->mailbox->is_used)
			wake_worker(fs);
	}
	pthread_mutex_unlock(&server->lock);
	interrupt_flushes(server->output);
}

static bool has_work(const struct mailbox *mailbox)
{
	return mailbox->first != NULL || mailbox->has_events || mailbox->is_interrupted;
}

bool wait_for_work(struct filesystem *fs, int timeout_ms, struct task **task)
{
	struct mailbox *mailbox = fs->mailbox;
	int64_t due_ms = now_ms() + (timeout_ms < 0 ? IDLE_MS : timeout_ms);
	const struct timespec due = {due_ms / 1000, due_ms % 1000 * 1000 * 1000};
	pthread_mutex_lock(&fs->server->lock);
	while (!has_work(fs->mailbox) &&
	       pthread_cond_timedwait(&mailbox->has_work, &fs->server->lock, &due) == 0)
		continue;
	*task = mailbox->first;
	bool is_running = mailbox->is_running = has_work(fs->mailbox) || timeout_ms >= 0;
	if (*task != NULL && (mailbox->first = (*task)->next) == NULL)
		mailbox->last = &mailbox->first;
	pthread_mutex_unlock(&fs->server->lock);
	return is_running;
}

void wake_worker(struct filesystem *fs)
{
	if (!atomic_exchange(&fs->mailbox->is_used, true))
		fs->server->worker_count += 1;
	if (fs->mailbox->is_running) {
		pthread_cond_signal(&fs->mailbox->has_work);
	} else if ((fs->mailbox->is_running = start_thread(fs->mailbox->run_worker, fs))) {
		fs->mailbox->start_deadline_ms = 0;
	} else if (fs->mailbox->start_deadline_ms == 0) {
		fs->mailbox->start_deadline_ms = now_ms() + START_TIMEOUT_MS;
	} else if (fs->mailbox->start_deadline_ms <= now_ms()) {
		print_diagnostic(
			"cannot start a thread on the local node; raise the limit on processes (ulimit -u)");
		_Exit(1);
	}
}

void retry_worker_starts(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next)
		if (fs->mailbox->start_deadline_ms != 0)
			wake_worker(fs);
	pthread_mutex_unlock(&server->lock);
}

void report_blocked_workers(struct server *server)
{
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next) {
		int64_t start_ms = fs->mailbox->task_start_ms;
		if (start_ms != 0 && now_ms() - start_ms >= BLOCKED_MS)
			send_unless_congested(server->output, MESSAGE_FILESYSTEM_BLOCKED, &fs->number,
			                      sizeof fs->number);
	}
}

bool start_thread(void *(*run)(void *argument), void *argument)
{
	pthread_t thread;
	pthread_attr_t attributes;
	pthread_attr_init(&attributes);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	bool is_started = pthread_create(&thread, &attributes, run, argument) == 0;
	pthread_attr_destroy(&attributes);
	return is_started;
}
