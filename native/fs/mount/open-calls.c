/* Finds out from /proc whether a thread is in open(2), and which process has a file open. */
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "kernel-abi.h"
#include "pipe-relay.h"
#include "process-memory.h"

/* The 64-bit calls that have the numbers of the 32-bit ones never cause a lookup. */
enum { CALL_I386_OPEN = 5, CALL_I386_OPENAT = 295 };
/* How long a thread may take from sending its request to falling asleep. */
enum { SLEEP_TIMEOUT_MS = 10 * 1000 };

/* Returns false if the thread is runnable, because the kernel then shows no registers. */
static bool read_registers(int proc, struct open_call *call)
{
	char path[32];
	snprintf(path, sizeof path, "%d/syscall", call->thread);
	read_small_file(proc, path, call->registers, sizeof call->registers);
	return strncmp(call->registers, "running", 7) != 0;
}

static unsigned long read_user_ticks(int proc, pid_t thread)
{
	char path[64], text[1024];
	unsigned long ticks = 0;
	snprintf(path, sizeof path, "%d/task/%d/stat", thread, thread);
	read_small_file(proc, path, text, sizeof text);
	const char *fields = strrchr(text, ')');
	if (fields != NULL)
		sscanf(fields, ") %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %lu", &ticks);
	return ticks;
}

/* Returns the flags of an open, or O_PATH for any other call. */
static unsigned long parse_open_flags(const struct open_call *call)
{
	long number;
	unsigned long second, third, flags = O_PATH;
	if (sscanf(call->registers, "%ld %*x %lx %lx", &number, &second, &third) != 3)
		return O_PATH;
	switch (number) {
#ifdef __x86_64__
	case SYS_creat:
		return O_WRONLY;
	case SYS_open:
	case CALL_I386_OPEN:
		return second;
	case CALL_I386_OPENAT:
#endif
	case SYS_openat:
		return third;
	case NR_OPENAT2:
		/* struct open_how starts with the flags. */
		read_process_memory(call->thread, third, &flags, sizeof flags);
		return flags;
	default:
		return O_PATH;
	}
}

bool read_open_call(int proc, pid_t thread, struct open_call *call)
{
	static const uint32_t usages[O_ACCMODE + 1] = {[O_RDONLY] = PIPE_READS,
	                                               [O_WRONLY] = PIPE_WRITES,
	                                               [O_RDWR] = PIPE_BOTH_ENDS | PIPE_NONBLOCKING};
	call->thread = thread;
	for (int64_t due_ms = now_ms() + SLEEP_TIMEOUT_MS; !read_registers(proc, call) && now_ms() < due_ms;)
		usleep(50);
	unsigned long flags = parse_open_flags(call);
	if (flags & (O_PATH | O_DIRECTORY) || (flags & O_CREAT && flags & O_EXCL))
		return false;
	call->usage = usages[flags & O_ACCMODE] | (flags & O_NONBLOCK ? PIPE_NONBLOCKING : 0);
	call->user_ticks = read_user_ticks(proc, thread);
	return (call->usage & PIPE_BOTH_ENDS) != 0;
}

bool has_call_returned(int proc, const struct open_call *call)
{
	struct open_call current = {.thread = call->thread};
	/* Rounding can add one tick while the thread is in the kernel. */
	return read_registers(proc, &current) ? strcmp(current.registers, call->registers) != 0
	                                      : read_user_ticks(proc, call->thread) > call->user_ticks + 1;
}

static DIR *open_listing(int proc, const char *path)
{
	int descriptor = openat(proc, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return descriptor < 0 ? NULL : fdopendir(descriptor);
}

static bool has_file_open(int proc, pid_t pid, const struct statx *file)
{
	char path[32];
	struct statx status;
	bool is_found = false;
	snprintf(path, sizeof path, "%d/fd", pid);
	DIR *descriptors = open_listing(proc, path);
	if (descriptors == NULL)
		return false;
	for (const struct dirent *each; !is_found && (each = readdir(descriptors)) != NULL;)
		is_found = statx(dirfd(descriptors), each->d_name, AT_STATX_DONT_SYNC, STATX_INO, &status) ==
		                   0 &&
		           status.stx_ino == file->stx_ino && status.stx_dev_major == file->stx_dev_major &&
		           status.stx_dev_minor == file->stx_dev_minor;
	closedir(descriptors);
	return is_found;
}

pid_t find_file_holder(int proc, int descriptor, pid_t candidate)
{
	struct statx file;
	if (statx(descriptor, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &file) < 0)
		return 0;
	if (has_file_open(proc, candidate, &file))
		return candidate;
	DIR *processes = open_listing(proc, ".");
	if (processes == NULL)
		return 0;
	pid_t holder = 0;
	for (const struct dirent *each; holder == 0 && (each = readdir(processes)) != NULL;)
		if (has_file_open(proc, atoi(each->d_name), &file))
			holder = atoi(each->d_name);
	closedir(processes);
	return holder;
}
