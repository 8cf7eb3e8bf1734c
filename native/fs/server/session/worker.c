/* Assembles the state of a filesystem, and runs the loop of its worker thread. */
#include "worker.h"

#include <stdlib.h>

#include "clock.h"
#include "memory.h"
#include "server/access/path-access.h"
#include "server/access/policy-control.h"
#include "server/cache/event-queue.h"
#include "server/cache/watches.h"
#include "server/coherence/local-changes.h"
#include "server/coherence/remote-changes.h"
#include "server/coherence/writer-checks.h"
#include "server/coherence/watch-eviction.h"
#include "server/inodes/inode-table.h"
#include "server/operations/directory-flock.h"
#include "server/operations/fetch.h"
#include "server/operations/locks.h"
#include "server/operations/owner-changes.h"
#include "server/operations/prefetch.h"
#include "server/runtime/blocking-call.h"
#include "server/runtime/output.h"
#include "server/state/handles.h"
#include "server/state/write-credit.h"
#include "server/tree/descriptor-cache.h"
#include "wire/cache-limit.h"

static void release_fenced_files(struct filesystem *fs)
{
	if (!fs->mailbox->is_interrupted || !atomic_exchange(&fs->mailbox->is_interrupted, false))
		return;
	release_fenced_handles(fs);
	release_fenced_locks(fs);
	release_fenced_directories(fs);
	wake_main_thread(fs->server);
}

/*
 * Flushes the worker's messages, and meanwhile releases the files of fenced commands. During an outage, the send
 * queue may stay congested for hours, and a fence cannot wait for that.
 */
static void flush_and_fence(struct filesystem *fs)
{
	do
		release_fenced_files(fs);
	while (!flush_worker_messages(fs->server, &fs->mailbox->is_interrupted));
}

static void *run_worker(void *argument)
{
	struct filesystem *fs = argument;
	shrink_descriptor_caches(fs->server);
	void *response = fs->response = reallocate(NULL, DATA_BYTES_MAX, 1);
	for (struct task *task; wait_for_work(fs, lock_retry_timeout_ms(fs), &task);) {
		if (task != NULL) {
			fs->mailbox->task_start_ms = now_ms();
			task->run(fs, task);
			fs->mailbox->task_start_ms = 0;
			flush_and_fence(fs);
		}
		/*
		 * Read the events of a remote change at once. That minimizes the window in which a local change
		 * to the same file could be mistaken for the remote one.
		 */
		if (task == NULL || fs->epochs->last_remote_change == fs->epochs->current)
			handle_local_changes(fs);
		drain_removal_events(fs);
		retry_locks(fs);
		evict_descriptors(fs);
		release_if_unused(fs);
		evict_handles(fs);
		flush_and_fence(fs);
	}
	free(response);
	return NULL;
}

struct filesystem *create_filesystem(struct server *server, uint64_t number)
{
	struct filesystem *fs = allocate(1, sizeof *fs);
	*fs = (struct filesystem){
		.server = server,
		.number = number,
		.mailbox = allocate(1, sizeof(struct mailbox)),
		.blocking_call = allocate(1, sizeof(struct blocking_call)),
		.inodes = allocate(1, sizeof(struct inode_table)),
		.events = allocate(1, sizeof(struct event_queue)),
		.watches = allocate(1, sizeof(struct watch_set)),
		.descriptors = allocate(1, sizeof(struct descriptor_cache)),
		.grants = allocate(1, sizeof(struct grants)),
		.refusal = allocate(1, sizeof(struct refusal)),
		.epochs = allocate(1, sizeof(struct epochs)),
		.writer_check = allocate(1, sizeof(struct writer_check)),
		.handles = allocate(1, sizeof(struct handle_table)),
		.credit = allocate(1, sizeof(struct granted_credit)),
		.locks = allocate(1, sizeof(struct locks)),
		.vacated_names = allocate(1, sizeof(struct vacated_names)),
		.readahead = allocate(1, sizeof(struct readahead)),
		.prefetch = allocate(1, sizeof(struct prefetch_queue)),
	};
	init_mailbox(fs->mailbox, run_worker);
	pthread_mutex_init(&fs->blocking_call->lock, NULL);
	fs->inodes->last_nodeid = (number << FILESYSTEM_SHIFT) + ROOT_NODEID - 1;
	fs->inodes->dentry_limit = read_cached_names_max();
	fs->watches->run_eviction = run_watch_eviction;
	fs->epochs->current = 1;
	return fs;
}
