/*
 * Handles a filesystem's local changes while its worker is blocked. A new command and a granted lock wait for all
 * earlier changes, so without this a frozen disk would delay commands that do not use it.
 *
 * The worker makes each system call that modifies the disk through BLOCKING_CALL, and its inode table is
 * consistent at those points. If such a call takes long, a "stand-in" thread borrows the table.
 */
#include "stand-in.h"

#include "clock.h"
#include "local-changes.h"
#include "server/cache/event-queue.h"
#include "server/runtime/blocking-call.h"
#include "server/runtime/mailbox.h"

/* How long a call may block before a stand-in starts. */
enum { STAND_IN_DELAY_MS = 100 };

static void *run_stand_in(void *argument)
{
	struct filesystem *fs = argument;
	pthread_mutex_lock(&fs->blocking_call->lock);
	if (fs->blocking_call->start_ms != 0)
		handle_local_changes(fs);
	pthread_mutex_unlock(&fs->blocking_call->lock);
	fs->blocking_call->has_stand_in = false;
	wake_main_thread(fs->server);
	return NULL;
}

int64_t start_stand_ins(struct server *server)
{
	int64_t next_check_ms = NEVER;
	pthread_mutex_lock(&server->lock);
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next) {
		if (fs->events->oldest_event == 0)
			continue;
		int64_t now = now_ms(), blocked_since_ms = fs->blocking_call->start_ms;
		next_check_ms = now + STAND_IN_DELAY_MS;
		if (blocked_since_ms != 0 && now - blocked_since_ms >= STAND_IN_DELAY_MS &&
		    !atomic_exchange(&fs->blocking_call->has_stand_in, true) &&
		    !start_thread(run_stand_in, fs))
			fs->blocking_call->has_stand_in = false;
	}
	pthread_mutex_unlock(&server->lock);
	return next_check_ms;
}
