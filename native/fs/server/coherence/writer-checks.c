/* Has each worker test its suspects (other-writers.c), and tracks which workers have done so. */
#include "writer-checks.h"

#include <fcntl.h>

#include "clock.h"
#include "local-changes.h"
#include "other-writers.h"
#include "server/cache/event-queue.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/runtime/mailbox.h"
#include "server/tree/open-inode.h"

enum {
	/* How long a command's start may wait for a worker, which could be blocked by its disk. */
	CHECK_TIMEOUT_MS = 1000,
	/*
	 * The number of reopens after which a file is dropped from the cache instead. Opening a file for the test
	 * makes it a suspect for the user's other file servers, whose tests do the same in return.
	 */
	REOPEN_COUNT_MAX = 32,
};

void invalidate_if_being_written(struct filesystem *fs, struct inode *inode)
{
	bool was_open = inode->descriptor >= 0;
	if (!inode->watch.may_have_writer || open_inode(fs, inode) != 0)
		return;
	/* A descriptor that stays open for reading makes the next test invisible to other file servers. */
	if (fcntl(inode->descriptor, F_GETFL) & O_PATH)
		retain_read_access(fs, inode);
	else
		test_for_writer(fs, inode, inode->descriptor);
	if (inode->watch.may_have_writer)
		invalidate_inode(fs, inode);
	if (!was_open && ++inode->watch.reopen_count % REOPEN_COUNT_MAX == 0)
		evict_file_watch(fs, inode);
}

static void run_check(struct filesystem *fs, void *check)
{
	fs->events->needs_writer_check = false;
	handle_local_changes(fs);
	struct map suspects = fs->watches->suspects;
	fs->watches->suspects = (struct map){0};
	MAP_FOR_EACH (struct inode, inode, &suspects)
		invalidate_if_being_written(fs, inode);
	map_clear(&suspects);
	fs->writer_check->deadline_ms = now_ms() + CHECK_TIMEOUT_MS;
	fs->writer_check->completed = *(const uint64_t *)check;
	wake_main_thread(fs->server);
}

void start_writer_checks(struct server *server, uint64_t check)
{
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next) {
		struct writer_check *state = fs->writer_check;
		if (!fs->events->needs_writer_check)
			continue;
		/* A blocked worker keeps its first deadline, so that it delays only one command. */
		if (state->completed == state->requested)
			state->deadline_ms = now_ms() + CHECK_TIMEOUT_MS;
		if (state->deadline_ms <= now_ms())
			continue;
		state->requested = check;
		post_call(fs, run_check, &check, sizeof check);
	}
}

bool are_writers_checked(struct server *server, uint64_t check)
{
	for (struct filesystem *fs = server->filesystems; fs != NULL; fs = fs->next) {
		const struct writer_check *state = fs->writer_check;
		uint64_t completed = state->completed;
		if (completed < check && completed < state->requested && state->deadline_ms > now_ms())
			return false;
	}
	return true;
}
