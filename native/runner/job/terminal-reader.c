/* Inspects the blocked system call of each thread in a process tree, to find one that reads the terminal. */
#include "terminal-reader.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <termios.h>
#include <unistd.h>

#include "descendants.h"
#include "command/endpoints.h"
#include "descriptors.h"
#include "kernel-abi.h"
#include "process-memory.h"

enum {
	PATH_BYTES = 64,
	LINE_BYTES = 256,
	/* The most descriptors of a blocked poll(2) call that are examined. */
	POLLED_MAX = 1024,
};

/* The device number and the mode of the command's terminal. */
struct target_terminal {
	dev_t device;
	/* True if a program has turned off line editing. */
	bool is_raw;
};

/* The system call in which a thread is blocked. */
struct blocked_call {
	long number;
	unsigned long arguments[3];
};

/* Returns true if a process's descriptor refers to the terminal, directly or as /dev/tty (device 5, 0). */
static bool is_target_terminal(const struct target_terminal *target, pid_t pid, long descriptor)
{
	char path[PATH_BYTES];
	struct stat status;
	snprintf(path, sizeof path, "/proc/%d/fd/%ld", pid, descriptor);
	return stat(path, &status) == 0 && S_ISCHR(status.st_mode) &&
	       (status.st_rdev == target->device || status.st_rdev == makedev(5, 0));
}

static bool is_in_poll_set(const struct target_terminal *target, pid_t pid,
                           const struct blocked_call *blocked_call)
{
	static struct pollfd polled[POLLED_MAX];
	size_t count = blocked_call->arguments[1] < POLLED_MAX ? blocked_call->arguments[1] : POLLED_MAX;
	if (!read_process_memory(pid, blocked_call->arguments[0], polled, count * sizeof polled[0]))
		return false;
	for (size_t i = 0; i < count; i += 1)
		if ((polled[i].events & POLLIN) != 0 && is_target_terminal(target, pid, polled[i].fd))
			return true;
	return false;
}

static bool is_in_select_set(const struct target_terminal *target, pid_t pid,
                             const struct blocked_call *blocked_call)
{
	fd_set selected;
	unsigned long count =
		blocked_call->arguments[0] < FD_SETSIZE ? blocked_call->arguments[0] : FD_SETSIZE;
	FD_ZERO(&selected);
	/* Round up to whole fd_mask elements, as the kernel does. */
	size_t length = (count + NFDBITS - 1) / NFDBITS * sizeof(fd_mask);
	if (!read_process_memory(pid, blocked_call->arguments[1], &selected, length))
		return false;
	for (int i = 0; i < (int)count; i += 1)
		if (FD_ISSET(i, &selected) && is_target_terminal(target, pid, i))
			return true;
	return false;
}

/*
 * Returns whether the epoll instance of a blocked call watches the terminal for input. Its fdinfo file lists
 * the descriptors that it watches.
 */
static bool is_in_epoll_set(const struct target_terminal *target, pid_t pid,
                            const struct blocked_call *blocked_call)
{
	char line[LINE_BYTES];
	int descriptor;
	unsigned events;
	bool is_found = false;
	snprintf(line, sizeof line, "/proc/%d/fdinfo/%ld", pid, (long)blocked_call->arguments[0]);
	FILE *file = fopen(line, "re");
	if (file == NULL)
		return false;
	while (!is_found && fgets(line, sizeof line, file) != NULL)
		is_found = sscanf(line, "tfd: %d events: %x", &descriptor, &events) == 2 &&
		           (events & EPOLLIN) != 0 && is_target_terminal(target, pid, descriptor);
	fclose(file);
	return is_found;
}

static bool waits_for_input(const struct target_terminal *target, pid_t pid,
                            const struct blocked_call *blocked_call)
{
	switch (blocked_call->number) {
	case SYS_read:
	case SYS_readv:
	case SYS_splice:
#ifdef __x86_64__
	/* read(2) in a 32-bit program. In a 64-bit program this is close(2), which does not block. */
	case 3:
#endif
		return is_target_terminal(target, pid, (long)blocked_call->arguments[0]);
#ifdef SYS_poll
	case SYS_poll:
#endif
	case SYS_ppoll:
		return is_in_poll_set(target, pid, blocked_call);
#ifdef SYS_select
	case SYS_select:
#endif
	case SYS_pselect6:
		return is_in_select_set(target, pid, blocked_call);
#ifdef SYS_epoll_wait
	case SYS_epoll_wait:
#endif
	case SYS_epoll_pwait:
	case NR_EPOLL_PWAIT2:
		return is_in_epoll_set(target, pid, blocked_call);
	case SYS_nanosleep:
	case SYS_clock_nanosleep:
		/*
		 * A game sleeps between frames and checks for keys without blocking, so in raw mode a sleeping
		 * thread counts as a reader.
		 */
		return target->is_raw;
	default:
		return false;
	}
}

/* Returns true if a thread still exists. */
static bool thread_exists(pid_t thread)
{
	return kill(thread, 0) == 0 || errno == EPERM;
}

/*
 * Returns true if a thread is waiting for input from the terminal.
 *
 * The thread's system call cannot be read if the thread belongs to another user, if /proc hides the thread
 * (hidepid), or if the kernel lacks /proc/PID/syscall. In those cases, the thread counts as a reader as long as
 * it exists.
 */
static bool is_thread_reading(const struct target_terminal *target, pid_t pid, const char *thread)
{
	char path[PATH_BYTES], line[LINE_BYTES];
	struct blocked_call blocked_call;
	snprintf(path, sizeof path, "/proc/%d/task/%.20s/syscall", pid, thread);
	if (*read_small_file(AT_FDCWD, path, line, sizeof line) == '\0')
		return thread_exists(atoi(thread));
	int count = sscanf(line, "%ld %lx %lx %lx", &blocked_call.number, &blocked_call.arguments[0],
	                   &blocked_call.arguments[1], &blocked_call.arguments[2]);
	return count == 4 && waits_for_input(target, pid, &blocked_call);
}

static bool is_process_reading(const struct target_terminal *target, pid_t pid)
{
	char path[PATH_BYTES];
	bool is_found = false;
	snprintf(path, sizeof path, "/proc/%d/task", pid);
	DIR *threads = opendir(path);
	if (threads == NULL)
		return thread_exists(pid);
	for (struct dirent *entry; !is_found && (entry = readdir(threads)) != NULL;)
		if (entry->d_name[0] != '.')
			is_found = is_thread_reading(target, pid, entry->d_name);
	closedir(threads);
	return is_found;
}

/*
 * Returns true if earlier input is still unread. That includes input that is still in transit to the slave,
 * because the kernel delivers such input before poll(2) checks the slave.
 */
static bool has_unread_input(int slave)
{
	struct pollfd polled = {.fd = slave, .events = POLLIN};
	return poll(&polled, 1, 0) != 0;
}

bool has_terminal_reader(pid_t ancestor, int terminal)
{
	struct descendants list;
	struct target_terminal target;
	struct termios modes;
	struct stat status;
	int slave = terminal_open_slave(terminal);
	if (slave < 0)
		return false;
	bool needs_input =
		fstat(slave, &status) == 0 && tcgetattr(slave, &modes) == 0 && !has_unread_input(slave);
	close(slave);
	if (!needs_input)
		return false;
	target = (struct target_terminal){status.st_rdev, (modes.c_lflag & ICANON) == 0};
	bool is_found = false;
	list_descendants(&list, ancestor, &(struct descendant_filter){0});
	for (size_t i = 0; i < list.count && !is_found; i += 1)
		is_found = is_process_reading(&target, list.pids[i]);
	free(list.pids);
	return is_found;
}
