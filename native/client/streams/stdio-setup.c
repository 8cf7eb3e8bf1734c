/* Classifies the standard descriptors, and reopens them for non-blocking I/O. */
#include "stdio-setup.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "descriptors.h"
#include "frame.h"

enum { PATH_BYTES = 64 };

static bool is_device(const struct stat *status, unsigned major_number, unsigned minor_number)
{
	return S_ISCHR(status->st_mode) && major(status->st_rdev) == major_number &&
	       minor(status->st_rdev) == minor_number;
}

/* Returns whether this is /dev/tty, the alias for the controlling terminal. */
static bool is_dev_tty(const struct stat *status)
{
	return is_device(status, 5, 0);
}

/*
 * Returns whether two descriptors refer to the same terminal. stdio_inspect treats a second terminal
 * (`2>/dev/pts/7`) like an ordinary file, because output that is meant for it must not appear on the first
 * terminal.
 */
static bool is_same_terminal(const struct stat *one, const struct stat *other)
{
	return one->st_rdev == other->st_rdev || is_dev_tty(one) || is_dev_tty(other);
}

/*
 * Returns whether stdout and stderr are the same open file. It also compares flags and offsets, because a file
 * that was opened twice has two independent offsets.
 */
static bool is_merged_output(const struct stat *output, const struct stat *error)
{
	return output->st_dev == error->st_dev && output->st_ino == error->st_ino &&
	       fcntl(STDOUT_FILENO, F_GETFL) == fcntl(STDERR_FILENO, F_GETFL) &&
	       lseek(STDOUT_FILENO, 0, SEEK_CUR) == lseek(STDERR_FILENO, 0, SEEK_CUR);
}

bool descriptor_mask_has(uint8_t mask, int descriptor)
{
	return (mask >> descriptor) & 1;
}

/* Inspects a stdin that is neither closed, /dev/null nor the command's terminal. */
static void inspect_input(struct stdio_setup *stdio, const struct options *options)
{
	const struct stat *status = &stdio->status[STDIN_FILENO];
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	input_file_inspect(&stdio->input_file, STDIN_FILENO, status);
	stdio->has_input_ended =
		S_ISFIFO(status->st_mode) && poll(&input, 1, 0) == 1 && input.revents == POLLHUP;
	stdio->has_unreadable_input = S_ISSOCK(status->st_mode) && is_unreadable_input(STDIN_FILENO);
	if (!stdio->has_input_ended && !stdio->has_unreadable_input)
		inspect_standard_input(&stdio->inherited, status, options);
}

void stdio_inspect(struct stdio_setup *stdio, const struct options *options)
{
	struct stat *status = stdio->status;
	*stdio = (struct stdio_setup){.local_terminal = -1};
	for (int descriptor = 0; descriptor < STREAM_COUNT; descriptor += 1) {
		uint8_t bit = (uint8_t)(1 << descriptor);
		if (fstat(descriptor, &status[descriptor]) < 0)
			stdio->closed |= bit;
		else if (is_device(&status[descriptor], 1, 3))
			stdio->null_devices |= bit;
		else if (S_ISCHR(status[descriptor].st_mode) && isatty(descriptor)) {
			if (stdio->local_terminal < 0)
				stdio->local_terminal = descriptor;
			if (is_same_terminal(&status[descriptor], &status[stdio->local_terminal]))
				stdio->terminals |= bit;
		} else if (descriptor != STDIN_FILENO && !S_ISFIFO(status[descriptor].st_mode) &&
		           !S_ISSOCK(status[descriptor].st_mode))
			stdio->redirected |= bit;
	}
	if (options->terminal == TERMINAL_NEVER)
		stdio->terminals = 0;
	/* The mask 6 stands for stdout and stderr, and 7 for all three descriptors. */
	stdio->has_merged_output = (stdio->closed & 6) == 0 && is_merged_output(&status[1], &status[2]);
	if (options->terminal == TERMINAL_ALWAYS) {
		stdio->terminals = 7;
		stdio->closed = stdio->null_devices = 0;
		stdio->has_merged_output = false;
	}
	/* With -n, the command does not read dsh's stdin, even if it is a terminal. */
	if (options->has_null_stdin) {
		stdio->terminals &= (uint8_t)~1;
		stdio->closed &= (uint8_t)~1;
		stdio->null_devices |= 1;
	}
	if (!descriptor_mask_has(stdio->terminals | stdio->closed | stdio->null_devices, STDIN_FILENO))
		inspect_input(stdio, options);
	inspect_descriptors(&stdio->inherited, options, stdio->terminals);
}

/*
 * Opens a descriptor's file again with O_NONBLOCK. Returns -1 unless the file is an anonymous pipe or a
 * device. A named pipe is unsafe to reopen, because opening it would wait for the other end, or would hide
 * that the other end has closed.
 */
static int reopen_nonblocking(int descriptor)
{
	char path[PATH_BYTES], target[PATH_BYTES];
	int access_mode = fcntl(descriptor, F_GETFL) & O_ACCMODE;
	snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
	read_symlink(AT_FDCWD, path, target, sizeof target);
	if (strncmp(target, "pipe:", 5) != 0 && strncmp(target, "/dev/", 5) != 0)
		return -1;
	return open(path, access_mode | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

int stdio_reopen(int descriptor, enum descriptor_kind *kind)
{
	struct stat status = {0};
	*kind = DESCRIPTOR_PLAIN;
	fstat(descriptor, &status);
	if (S_ISSOCK(status.st_mode))
		*kind = DESCRIPTOR_SOCKET;
	else if (S_ISFIFO(status.st_mode) || S_ISCHR(status.st_mode)) {
		int opened = reopen_nonblocking(descriptor);
		if (opened >= 0)
			return opened;
		/*
		 * Reopening failed. Either the pipe belongs to another user (as under sudo), or its reader has
		 * exited, or no descriptor is free.
		 */
		*kind = DESCRIPTOR_BLOCKING;
	}
	return descriptor;
}
