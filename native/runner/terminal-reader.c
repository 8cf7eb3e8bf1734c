#include "terminal-reader.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <termios.h>
#include <unistd.h>

#include "descendants.h"
#include "endpoints.h"

enum {
	PATH_BYTES = 64,
	LINE_BYTES = 256,
	/* The most descriptors of one poll(2) that are looked at. */
	POLLED_MAX = 1024,
};

struct search {
	dev_t terminal;
	/* A program has turned off the editing of lines. */
	bool is_raw;
};

/* The system call in which a thread sleeps. */
struct call {
	long number;
	unsigned long arguments[3];
};

static bool is_terminal(const struct search *search, pid_t pid, long descriptor)
{
	char path[PATH_BYTES];
	struct stat status;
	snprintf(path, sizeof path, "/proc/%d/fd/%ld", pid, descriptor);
	return stat(path, &status) == 0 && S_ISCHR(status.st_mode) &&
	       (status.st_rdev == search->terminal || status.st_rdev == makedev(5, 0));
}

static bool copy_memory(pid_t pid, unsigned long address, void *bytes, size_t length)
{
	struct iovec here = {bytes, length};
	struct iovec there = {(void *)address, length};
	return process_vm_readv(pid, &here, 1, &there, 1, 0) == (ssize_t)length;
}

static bool is_polled(const struct search *search, pid_t pid, const struct call *call)
{
	static struct pollfd polled[POLLED_MAX];
	size_t count = call->arguments[1] < POLLED_MAX ? call->arguments[1] : POLLED_MAX;
	if (!copy_memory(pid, call->arguments[0], polled, count * sizeof polled[0]))
		return false;
	for (size_t i = 0; i < count; i += 1)
		if ((polled[i].events & POLLIN) != 0 && is_terminal(search, pid, polled[i].fd))
			return true;
	return false;
}

static bool is_selected(const struct search *search, pid_t pid, const struct call *call)
{
	fd_set selected;
	unsigned long count = call->arguments[0] < FD_SETSIZE ? call->arguments[0] : FD_SETSIZE;
	FD_ZERO(&selected);
	/* The kernel reads whole words, too. */
	size_t length = (count + NFDBITS - 1) / NFDBITS * sizeof(fd_mask);
	if (!copy_memory(pid, call->arguments[1], &selected, length))
		return false;
	for (int i = 0; i < (int)count; i += 1)
		if (FD_ISSET(i, &selected) && is_terminal(search, pid, i))
			return true;
	return false;
}

/* The kernel lists what epoll_wait(2) waits for. */
static bool is_in_epoll(const struct search *search, pid_t pid, const struct call *call)
{
	char line[LINE_BYTES];
	int descriptor;
	unsigned events;
	bool is_found = false;
	snprintf(line, sizeof line, "/proc/%d/fdinfo/%ld", pid, (long)call->arguments[0]);
	FILE *file = fopen(line, "re");
	if (file == NULL)
		return false;
	while (!is_found && fgets(line, sizeof line, file) != NULL)
		is_found = sscanf(line, "tfd: %d events: %x", &descriptor, &events) == 2 &&
		           (events & EPOLLIN) != 0 && is_terminal(search, pid, descriptor);
	fclose(file);
	return is_found;
}

static bool waits_for_key(const struct search *search, pid_t pid, const struct call *call)
{
	switch (call->number) {
	case SYS_read:
	case SYS_readv:
	case SYS_splice:
#ifdef __x86_64__
	/* read(2) of a 32-bit program; for others it is close(2), which does not wait. */
	case 3:
#endif
		return is_terminal(search, pid, (long)call->arguments[0]);
#ifdef SYS_poll
	case SYS_poll:
#endif
	case SYS_ppoll:
		return is_polled(search, pid, call);
#ifdef SYS_select
	case SYS_select:
#endif
	case SYS_pselect6:
		return is_selected(search, pid, call);
#ifdef SYS_epoll_wait
	case SYS_epoll_wait:
#endif
	case SYS_epoll_pwait:
#ifdef SYS_epoll_pwait2
	case SYS_epoll_pwait2:
#endif
		return is_in_epoll(search, pid, call);
	case SYS_nanosleep:
	case SYS_clock_nanosleep:
		/* Games look for a key between two pictures. */
		return search->is_raw;
	default:
		return false;
	}
}

/*
 * A process that is there but hides its calls counts as waiting. It may belong to another user. Or
 * /proc hides it (hidepid), or has no such file on this kernel.
 */
static bool is_hidden(pid_t thread)
{
	return kill(thread, 0) == 0 || errno == EPERM;
}

static bool does_thread_wait(const struct search *search, pid_t pid, const char *thread)
{
	char path[PATH_BYTES];
	struct call call;
	snprintf(path, sizeof path, "/proc/%d/task/%.20s/syscall", pid, thread);
	FILE *file = fopen(path, "re");
	if (file == NULL)
		return is_hidden(atoi(thread));
	int count = fscanf(file, "%ld %lx %lx %lx", &call.number, &call.arguments[0], &call.arguments[1],
	                   &call.arguments[2]);
	fclose(file);
	return count < 0 ? is_hidden(atoi(thread)) : count == 4 && waits_for_key(search, pid, &call);
}

static bool does_process_wait(const struct search *search, pid_t pid)
{
	char path[PATH_BYTES];
	bool is_found = false;
	snprintf(path, sizeof path, "/proc/%d/task", pid);
	DIR *threads = opendir(path);
	if (threads == NULL)
		return is_hidden(pid);
	for (struct dirent *entry; !is_found && (entry = readdir(threads)) != NULL;)
		if (entry->d_name[0] != '.')
			is_found = does_thread_wait(search, pid, entry->d_name);
	closedir(threads);
	return is_found;
}

/* Whether a process still has to read what came before. poll(2) also fetches what is on its way. */
static bool has_unread_keys(int slave)
{
	struct pollfd polled = {.fd = slave, .events = POLLIN};
	return poll(&polled, 1, 0) != 0;
}

bool has_terminal_reader(pid_t root, int terminal)
{
	struct descendants list;
	struct search search;
	struct termios modes;
	struct stat status;
	int slave = terminal_open_slave(terminal);
	if (slave < 0)
		return false;
	bool is_ready =
		fstat(slave, &status) == 0 && tcgetattr(slave, &modes) == 0 && !has_unread_keys(slave);
	close(slave);
	if (!is_ready)
		return false;
	search = (struct search){status.st_rdev, (modes.c_lflag & ICANON) == 0};
	bool is_found = false;
	descendants_list(&list, root, false);
	for (size_t i = 0; i < list.count && !is_found; i += 1)
		is_found = does_process_wait(&search, list.pids[i]);
	free(list.pids);
	return is_found;
}
