/* Implements the local slots. The build hook uses this file too, so it allocates nothing. */
#include "local-slots.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "clock.h"
#include "history-table.h"

enum {
	SLOTS_MIN = 3,
	SLOTS_MAX = 16,
	/* The age from which a slot is not worth waiting for, because its command is not about to exit. */
	SHORT_AGE_MS_MAX = 50,
	POLL_US = 500,
};

/* The content of a slot. With the session, a later process that has the same PID is rarely mistaken for its holder. */
struct holder {
	pid_t pid, session;
	int64_t since_ms;
};

_Static_assert(2 * SLOTS_MAX * sizeof(struct holder) <= HISTORY_HEADER_BYTES, "the slots must fit");

static int count_slots(void)
{
	cpu_set_t cpus;
	int count = sched_getaffinity(0, sizeof cpus, &cpus) == 0 ? CPU_COUNT(&cpus) / 2 : SLOTS_MAX;
	return count < SLOTS_MIN ? SLOTS_MIN : count > SLOTS_MAX ? SLOTS_MAX : count;
}

static bool is_running(struct holder holder)
{
	char path[32], target;
	pid_t session = getsid(holder.pid);
	if (holder.pid <= 0 || (session != holder.session && session != holder.pid))
		return false;
	/* The build tool may not have reaped the process yet. A zombie has no working directory. */
	snprintf(path, sizeof path, "/proc/%d/cwd", holder.pid);
	return readlink(path, &target, 1) >= 0 || errno != ENOENT;
}

static bool set_lock(int file, short type)
{
	return fcntl(file, F_OFD_SETLK, &(struct flock){.l_type = type, .l_whence = SEEK_CUR, .l_len = 1}) ==
	       0;
}

/*
 * Tries to lock a slot. On success, leaves the file's offset at the slot. Otherwise, tells whether the slot
 * may soon be free.
 */
static bool try_lock(int file, int index, bool *is_worth_waiting)
{
	struct holder holder = {0};
	off_t offset = lseek(file, index * (off_t)sizeof holder, SEEK_SET);
	bool is_locked = set_lock(file, F_WRLCK);
	if (pread(file, &holder, sizeof holder, offset) >= 0 && is_locked && !is_running(holder))
		/* On a full disk, a slot that cannot name its holder would limit nothing. */
		return pwrite(file, &holder, sizeof holder, offset) > 0;
	set_lock(file, F_UNLCK);
	*is_worth_waiting |= (uint64_t)(now_ms() - holder.since_ms) < SHORT_AGE_MS_MAX;
	return false;
}

int lock_local_slot(const char *history_path, enum slot_kind kind)
{
	/* A closed standard descriptor must stay closed. */
	int original = history_may_write() ? open(history_path, O_RDWR | O_NOFOLLOW | O_CLOEXEC) : -1;
	int file = fcntl(original, F_DUPFD_CLOEXEC, STDERR_FILENO + 1), count = count_slots();
	close(original);
	bool is_worth_waiting;
	do {
		is_worth_waiting = false;
		for (int i = 0; file >= 0 && i < count; i += 1)
			if (try_lock(file, (int)kind * SLOTS_MAX + i, &is_worth_waiting))
				return file;
	} while (is_worth_waiting && (usleep(POLL_US) == 0 || errno == EINTR));
	close(file);
	return -1;
}

void assign_local_slot(int slot, pid_t pid)
{
	struct holder holder = {pid, getsid(0), now_ms()};
	(void)!write(slot, &holder, sizeof holder);
	close(slot);
}
