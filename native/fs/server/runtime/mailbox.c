/* Runs one worker thread per filesystem, and manages its queue of tasks. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "clock.h"
#include "diagnostic.h"
#include "server/commands/fence.h"
#include "memory.h"

enum {
	/* A worker that has been idle for this long exits, because a node may see hundreds of mounts. */
	IDLE_MS = 30 * 1000,
	/* How long to retry starting a worker. Other programs may briefly use up the limit on processes. */
	START_TIMEOUT_MS = 60 * 1000,
	/* A worker counts as blocked once a single task has taken this long. */
	BLOCKED_MS = 1000,
	/* musl's default of 128 KiB is too small for recursion over a directory tree. */
	STACK_BYTES = 4 * 1024 * 1024,
};

struct filesystem *add_filesystem(struct server *server)
{
	struct filesystem *fs = allocate(1, sizeof *fs);
	fs->server = server;
	fs->number = server->filesystem_count;
	fs->epoch = 1;
	fs->inodes.last_nodeid = (fs->number << FILESYSTEM_SHIFT) + ROOT_NODEID - 1;
	fs->mailbox.last = &fs->mailbox.first;
	pthread_mutex_init(&fs->stand_in_lock, NULL);
	pthread_condattr_t attributes;
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&fs->mailbox.has_work, &attributes);
	pthread_condattr_destroy(&attributes);
	server->filesystems = reallocate(server->filesystems, server->filesystem_count + 1, sizeof fs);
	server->filesystems[server->filesystem_count++] = fs;
	return fs;
}

struct task *create_task(struct server *server, task_function *run, const void *bytes, size_t length)
{
	struct task *task = reallocate(NULL, 1, sizeof *task + length);
	*task = (struct task){.run = run, .length = length};
	memcpy(task->bytes, bytes, length);
	server->backlog_bytes += sizeof *task + length;
	return task;
}

void free_task(struct server *server, struct task *task)
{
	server->backlog_bytes -= sizeof *task + task->length;
	free(task);
}

static void link_task(struct mailbox *mailbox, struct task *task)
{
	task->next = NULL;
	*mailbox->last = task;
	mailbox->last = &task->next;
}

void append_task(struct filesystem *fs, struct task *task)
{
	link_task(&fs->mailbox, task);
	wake_worker(fs);
}

void post_task(struct filesystem *fs, struct task *task)
{
	pthread_mutex_lock(&fs->server->lock);
	link_task(&fs->mailbox, task);
	bool is_running = fs->mailbox.is_running;
	if (!is_running)
		wake_worker(fs);
	pthread_mutex_unlock(&fs->server->lock);
	/* Signal after unlocking, or the worker would wake up only to wait for the lock. */
	if (is_running)
		pthread_cond_signal(&fs->mailbox.has_work);
}

static bool has_work(const struct filesystem *fs)
{
	return fs->mailbox.first != NULL || buffer_length(&fs->mailbox.events) > 0 || fs->has_new_fence;
}

/*
 * Waits for the next task. Sets `*task` to NULL if there are only events to handle or locks to retry. Returns
 * false if the worker is to exit.
 */
static bool wait_for_work(struct filesystem *fs, struct task **task)
{
	struct mailbox *mailbox = &fs->mailbox;
	int retry_ms = lock_retry_timeout_ms(&fs->locks);
	int64_t due_ms = now_ms() + (retry_ms < 0 ? IDLE_MS : retry_ms);
	const struct timespec due = {due_ms / 1000, due_ms % 1000 * 1000 * 1000};
	pthread_mutex_lock(&fs->server->lock);
	while (!has_work(fs) && pthread_cond_timedwait(&mailbox->has_work, &fs->server->lock, &due) == 0)
		continue;
	*task = mailbox->first;
	bool is_running = mailbox->is_running = has_work(fs) || retry_ms >= 0;
	if (*task != NULL && (mailbox->first = (*task)->next) == NULL)
		mailbox->last = &mailbox->first;
	pthread_mutex_unlock(&fs->server->lock);
	return is_running;
}

/* During an outage, the send queue may stay congested for hours. A fence cannot wait for that. */
static void flush_and_fence(struct filesystem *fs)
{
	do
		release_fenced_files(fs);
	while (!flush_worker_messages(fs->server, &fs->has_new_fence));
}

static void *run_worker(void *argument)
{
	struct filesystem *fs = argument;
	shrink_descriptor_caches(fs->server);
	void *response = fs->response = reallocate(NULL, DATA_BYTES_MAX, 1);
	for (struct task *task; wait_for_work(fs, &task);) {
		if (task != NULL) {
			fs->task_start_ms = now_ms();
			task->run(fs, task);
			fs->task_start_ms = 0;
			flush_and_fence(fs);
		}
		/*
		 * Read the events of a remote change at once. That minimizes the window in which a local change
		 * to the same file could be mistaken for the remote one.
		 */
		if (task == NULL || fs->remote_change_epoch == fs->epoch)
			handle_local_changes(fs);
		retry_locks(fs);
		evict_descriptors(fs);
		flush_and_fence(fs);
	}
	free(response);
	return NULL;
}

void wake_worker(struct filesystem *fs)
{
	if (!atomic_exchange(&fs->is_used, true))
		fs->server->worker_count += 1;
	if (fs->mailbox.is_running) {
		pthread_cond_signal(&fs->mailbox.has_work);
	} else if ((fs->mailbox.is_running = start_thread(run_worker, fs))) {
		fs->mailbox.start_deadline_ms = 0;
	} else if (fs->mailbox.start_deadline_ms == 0) {
		fs->mailbox.start_deadline_ms = now_ms() + START_TIMEOUT_MS;
	} else if (fs->mailbox.start_deadline_ms <= now_ms()) {
		print_diagnostic(
			"cannot start a thread on the local node; raise the limit on processes (ulimit -u)");
		_Exit(1);
	}
}

void retry_worker_starts(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	for (size_t i = 0; i < server->filesystem_count; i += 1)
		if (server->filesystems[i]->mailbox.start_deadline_ms != 0)
			wake_worker(server->filesystems[i]);
	pthread_mutex_unlock(&server->lock);
}

void report_blocked_workers(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	for (uint64_t number = 0; number < server->filesystem_count && !wire_is_congested(&server->wire);
	     number += 1) {
		int64_t start_ms = server->filesystems[number]->task_start_ms;
		if (start_ms != 0 && now_ms() - start_ms >= BLOCKED_MS)
			wire_send(&server->wire, MESSAGE_FILESYSTEM_BLOCKED, &number, sizeof number, NULL, 0);
	}
	pthread_mutex_unlock(&server->lock);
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
