#include "stdio-setup.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

enum {
	STANDARD_COUNT = 3,
	LINK_BYTES = 64,
};

static bool is_device(const struct stat *status, unsigned major_number, unsigned minor_number)
{
	return S_ISCHR(status->st_mode) && major(status->st_rdev) == major_number &&
	       minor(status->st_rdev) == minor_number;
}

/* /dev/tty, which stands for the terminal of the process that opens it. */
static bool is_own_tty(const struct stat *status)
{
	return is_device(status, 5, 0);
}

/* A second terminal (`2>/dev/pts/7`) counts as a separate file: its output must not go to the first. */
static bool is_same_terminal(const struct stat *one, const struct stat *other)
{
	return one->st_rdev == other->st_rdev || is_own_tty(one) || is_own_tty(other);
}

/* A file that was opened twice has two positions. */
static bool is_one_output(const struct stat *output, const struct stat *error)
{
	return output->st_dev == error->st_dev && output->st_ino == error->st_ino &&
	       fcntl(STDOUT_FILENO, F_GETFL) == fcntl(STDERR_FILENO, F_GETFL) &&
	       lseek(STDOUT_FILENO, 0, SEEK_CUR) == lseek(STDERR_FILENO, 0, SEEK_CUR);
}

bool standard_has(uint8_t mask, int descriptor)
{
	return (mask >> descriptor) & 1;
}

void standard_examine(struct standard *standard, const struct options *options)
{
	struct stat status[STANDARD_COUNT];
	*standard = (struct standard){.own_terminal = -1};
	for (int each = 0; each < STANDARD_COUNT; each += 1) {
		uint8_t bit = (uint8_t)(1 << each);
		if (fstat(each, &status[each]) < 0)
			standard->closed |= bit;
		else if (is_device(&status[each], 1, 3))
			standard->null_devices |= bit;
		else if (S_ISCHR(status[each].st_mode) && isatty(each)) {
			standard->terminals |= bit;
			if (standard->own_terminal < 0)
				standard->own_terminal = each;
		}
	}
	for (int each = 0; each < STANDARD_COUNT; each += 1)
		if (standard_has(standard->terminals, each) &&
		    !is_same_terminal(&status[each], &status[standard->own_terminal]))
			standard->terminals &= (uint8_t) ~(1 << each);
	if (options->terminal == TERMINAL_NEVER)
		standard->terminals = 0;
	standard->has_one_output = (standard->closed & 6) == 0 && is_one_output(&status[1], &status[2]);
	if (options->terminal == TERMINAL_ALWAYS)
		*standard = (struct standard){.terminals = 7, .own_terminal = standard->own_terminal};
	/* With -n the command does not read our input, whether that is a terminal or not. */
	if (options->has_no_input) {
		standard->terminals &= (uint8_t)~1;
		standard->closed &= (uint8_t)~1;
		standard->null_devices |= 1;
	}
}

/*
 * Whether a file may be opened again. Opening a named pipe would wait for the other side, or not
 * notice that it is gone.
 */
static bool can_be_opened(const char *path)
{
	char target[LINK_BYTES];
	ssize_t length = readlink(path, target, sizeof target - 1);
	target[length > 0 ? length : 0] = '\0';
	return strncmp(target, "pipe:", 5) == 0 || strncmp(target, "/dev/", 5) == 0;
}

static int open_anew(int descriptor)
{
	char path[LINK_BYTES];
	int access_mode = fcntl(descriptor, F_GETFL) & O_ACCMODE;
	snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
	if (!can_be_opened(path))
		return -1;
	return open(path, access_mode | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

int standard_open(int descriptor, enum descriptor_kind *kind)
{
	struct stat status = {0};
	*kind = DESCRIPTOR_PLAIN;
	fstat(descriptor, &status);
	if (S_ISSOCK(status.st_mode))
		*kind = DESCRIPTOR_SOCKET;
	else if (S_ISFIFO(status.st_mode) || S_ISCHR(status.st_mode)) {
		int opened = open_anew(descriptor);
		if (opened >= 0)
			return opened;
		/*
		 * Opening it failed: it is another user's pipe, as under sudo, its reader is gone,
		 * or no descriptor is left.
		 */
		*kind = DESCRIPTOR_BLOCKING;
	}
	return descriptor;
}
