/*
 * Keeps the remote cache coherent with files that other processes change through shared mappings. inotify does
 * not report such changes until the last close, but it does report the open. A file that another process has
 * opened is a "suspect". Before each command starts, every suspect that is still open for writing is invalidated.
 *
 * The test is whether the kernel grants a read lease (fcntl(2)), which only a file's owner may request.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "clock.h"
#include "server/runtime/filesystem.h"

enum {
	/* How long a command's start may wait for a worker, which could be blocked by its disk. */
	CHECK_TIMEOUT_MS = 1000,
	/*
	 * Opening a file for the test makes it a suspect for the user's other file servers, whose tests do the
	 * same in return. A file that has had to be reopened this often is dropped from the cache instead.
	 */
	REOPEN_COUNT_MAX = 32,
	/* How often to retry an open while another file server is making the test, at intervals of 1 ms. */
	LEASE_RETRIES_MAX = 200,
};

static bool is_in_etc(const struct inode *inode)
{
	const struct dentry *parent = inode->dentries == NULL ? NULL : inode->dentries->directory->dentries;
	return parent != NULL && parent->directory->nodeid == ROOT_NODEID && strcmp(parent->name, "etc") == 0;
}

bool can_detect_writers(const struct filesystem *fs, const struct inode *inode)
{
	uint32_t user = fs->server->identity.ids.own_ids[USER_ID];
	/* Root could test every file, but each local program opens libraries, /etc/ld.so.cache and the like. */
	return S_ISREG(inode->cached_attributes.stx_mode) &&
	       (user == 0 ? !fs->is_system_mount && !is_in_etc(inode)
	                  : inode->cached_attributes.stx_uid == user);
}

static void set_suspect(struct filesystem *fs, struct inode *inode, bool is_suspect)
{
	inode->may_have_writer = is_suspect;
	map_put(&fs->suspects, inode->nodeid, is_suspect ? inode : NULL);
	if (is_suspect)
		fs->writer_check.is_needed = true;
}

void record_open_event(struct filesystem *fs, struct inode *inode)
{
	if (inode->open_epoch == fs->epoch)
		return;
	set_suspect(fs, inode, true);
	record_database_contention(&fs->locks, inode);
}

/* `descriptor` must be open for reading only. */
static void test_for_writer(struct filesystem *fs, struct inode *inode, int descriptor)
{
	bool is_granted = fcntl(descriptor, F_SETLEASE, F_RDLCK) == 0;
	bool has_writer = !is_granted && errno == EAGAIN;
	if (is_granted)
		fcntl(descriptor, F_SETLEASE, F_UNLCK);
	set_suspect(fs, inode, has_writer);
}

/* Opening for reading does not wait for a frozen disk, and readahead holds a dentry that a stand-in could free. */
static int try_open(struct filesystem *fs, const struct inode *inode, int flags)
{
	struct fd_path link = proc_fd_path(inode);
	return flags == O_RDONLY ? open(link.text, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
	                         : BLOCKING_CALL(fs, open(link.text, flags | O_CLOEXEC | O_NONBLOCK));
}

int open_file(struct filesystem *fs, struct inode *inode, int flags)
{
	watch_inode(fs, inode);
	/* Test first, because the test cannot tell this process from other writers. */
	if (flags != O_RDONLY && inode->may_have_writer)
		close(open_file(fs, inode, O_RDONLY));
	inode->open_epoch = fs->remote_change_epoch = fs->epoch;
	int descriptor, retry_count = 0;
	while ((descriptor = try_open(fs, inode, flags)) < 0 && errno == EWOULDBLOCK &&
	       retry_count++ < LEASE_RETRIES_MAX)
		nanosleep(&(struct timespec){.tv_nsec = 1000 * 1000}, NULL);
	if (descriptor >= 0 && flags == O_RDONLY && inode->may_have_writer)
		test_for_writer(fs, inode, descriptor);
	return descriptor;
}

void invalidate_if_being_written(struct filesystem *fs, struct inode *inode)
{
	bool was_open = inode->descriptor >= 0;
	if (!inode->may_have_writer || open_inode(fs, inode) != 0)
		return;
	/* A descriptor that stays open for reading makes the next test invisible to other file servers. */
	if (fcntl(inode->descriptor, F_GETFL) & O_PATH)
		retain_read_access(fs, inode);
	else
		test_for_writer(fs, inode, inode->descriptor);
	if (inode->may_have_writer)
		invalidate_inode(fs, inode);
	if (was_open)
		return;
	/* Keep the descriptor, unless it would leave an unused filesystem busy. */
	if (is_released_when_idle(fs, inode) && (!fs->needs_release || fs->server->policy.is_suspended))
		inode_close_descriptor(&fs->inodes, &inode->descriptor);
	if (++inode->reopen_count % REOPEN_COUNT_MAX == 0)
		evict_file_watch(fs, inode);
}

static void run_check(struct filesystem *fs, struct task *task)
{
	fs->writer_check.is_needed = false;
	handle_local_changes(fs);
	struct map suspects = fs->suspects;
	fs->suspects = (struct map){0};
	size_t cursor = 0;
	for (struct inode *inode; (inode = map_next(&suspects, &cursor)) != NULL;)
		invalidate_if_being_written(fs, inode);
	map_clear(&suspects);
	fs->writer_check.deadline_ms = now_ms() + CHECK_TIMEOUT_MS;
	fs->writer_check.completed = *(const uint64_t *)(const void *)task->bytes;
	free_task(fs->server, task);
	wake_main_thread(fs->server);
}

uint64_t start_writer_checks(struct server *server)
{
	uint64_t check = ++server->writer_check_count;
	struct filesystem *fs;
	for (uint64_t number = 0; (fs = find_filesystem(server, number)) != NULL; number += 1) {
		struct writer_check *state = &fs->writer_check;
		if (!state->is_needed)
			continue;
		/* A blocked worker keeps its first deadline, so that it delays only one command. */
		if (state->completed == state->requested)
			state->deadline_ms = now_ms() + CHECK_TIMEOUT_MS;
		if (state->deadline_ms <= now_ms())
			continue;
		state->requested = check;
		post_task(fs, create_task(server, run_check, &check, sizeof check));
	}
	return check;
}

bool are_writers_checked(struct server *server, uint64_t check)
{
	struct filesystem *fs;
	for (uint64_t number = 0; (fs = find_filesystem(server, number)) != NULL; number += 1) {
		const struct writer_check *state = &fs->writer_check;
		uint64_t completed = state->completed;
		if (completed < check && completed < state->requested && state->deadline_ms > now_ms())
			return false;
	}
	return true;
}
