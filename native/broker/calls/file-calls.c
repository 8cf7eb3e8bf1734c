/*
 * Performs flock(2), syncfs(2) and sync(2) on behalf of an intercepted process, and reports its inotify watches.
 *
 * The broker duplicates the process's descriptor and calls an ioctl on it (wire.h). For flock(2), that request
 * reaches the file server with the handle of the open directory, and the file server holds the lock until the handle
 * is released. So the lock belongs to the open file description, as flock(2) requires.
 *
 * The kernel does not announce that a signal has interrupted an intercepted call. A blocking flock(2) is therefore
 * a series of non-blocking attempts, each made only if the process is still waiting. No request is ever left
 * queued, where it could take the lock long after the process has given up.
 */
#include "file-calls.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "mount-kind.h"
#include "named-file.h"
#include "process-memory.h"
#include "wire/wire.h"

/* The longest pause between attempts to lock. The pause doubles up to this limit. */
enum { RETRY_MS_MAX = 32 };

/* Reads the cached type and device of the file to lock. Fails for a process that is not dumpable. */
static bool stat_target(const struct call *call, struct statx *status)
{
	char path[64];
	snprintf(path, sizeof path, "%d/fd/%d", call->thread_id, (int)call->arguments[0]);
	return statx(call->proc, path, AT_STATX_DONT_SYNC, STATX_TYPE, status) == 0;
}

/* Returns the error for a call that cannot be passed on. Failing is better than having no effect. */
static int failure_of(const struct call *call)
{
	return call->kind == CALL_FLOCK ? ENOLCK : EIO;
}

/* Returns 0 if the call concerns the file server, LEAVE_TO_KERNEL if not, and an errno value if that is unknown. */
static int classify_target(const struct call *call, const struct statx *status)
{
	if (call->kind == CALL_FLOCK && !S_ISDIR(status->stx_mode))
		return LEAVE_TO_KERNEL;
	int kind = read_mount_kind(call, makedev(status->stx_dev_major, status->stx_dev_minor));
	if (kind < 0)
		return failure_of(call);
	return kind == MOUNT_FORWARDED ? 0 : LEAVE_TO_KERNEL;
}

/* Returns a duplicate of the call's descriptor, or -1. For sync(2), opens the process's root directory instead. */
static int duplicate_target(const struct call *call)
{
	char path[64];
	snprintf(path, sizeof path, "%d/root", call->thread_id);
	if (call->kind == CALL_SYNC)
		return openat(call->proc, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return duplicate_descriptor(call);
}

static int get_lock_mode(const struct call *call)
{
	return (int)call->arguments[1] & ~LOCK_NB;
}

/* Makes one non-blocking attempt. Returns 0 or an errno value. */
static int attempt_lock(const struct call *call, int directory)
{
	int error = EINTR;
	long argument = (long)call->thread_id << IOCTL_THREAD_SHIFT | get_lock_mode(call);
	set_attempt_in_progress(call, true);
	if (is_call_pending(call))
		error = ioctl(directory, DIRECTORY_FLOCK_IOCTL, argument) < 0 ? errno : 0;
	set_attempt_in_progress(call, false);
	return error;
}

static int lock_directory(const struct call *call, int directory)
{
	for (int pause_ms = 1;; pause_ms = pause_ms < RETRY_MS_MAX ? 2 * pause_ms : pause_ms) {
		int error = attempt_lock(call, directory);
		if (error != EWOULDBLOCK || call->arguments[1] & LOCK_NB)
			return error;
		poll(NULL, 0, pause_ms);
		if (has_pending_signal(call))
			return ERESTARTSYS;
	}
}

/* Writes back this node's dirty pages, and then flushes the local node's. Returns 0 or an errno value. */
static int sync_filesystem(const struct call *call, int target)
{
	long argument = (long)call->thread_id << IOCTL_THREAD_SHIFT;
	if (call->kind == CALL_SYNCFS)
		return syncfs(target) < 0 || ioctl(target, SYNCFS_IOCTL, argument) < 0 ? errno : 0;
	sync();
	/* sync(2) cannot fail. */
	ioctl(target, SYNC_IOCTL, argument);
	return 0;
}

int report_connection(const struct call *call)
{
	/* The commands that need no further report. A collision only costs another round trip. */
	static _Atomic uint32_t reported[UINT8_MAX + 1];
	if (!call->reports_connections || reported[(uint8_t)call->command] == call->command)
		return LEAVE_TO_KERNEL;
	/* The process may be in a sandbox, but the main thread stays in the hidden root. */
	int root = openat(call->proc, "self/cwd/caller", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool is_reported = ioctl(root, CONNECT_IOCTL, (long)call->thread_id << IOCTL_THREAD_SHIFT) == 0;
	close(root);
	if (is_reported)
		reported[(uint8_t)call->command] = call->command;
	return is_reported ? LEAVE_TO_KERNEL : ENETDOWN;
}

/* Performs the call on the file of its descriptor. Returns 0, an errno value or LEAVE_TO_KERNEL. */
static int perform_call(const struct call *call)
{
	struct statx status;
	int target = duplicate_target(call);
	bool has_status =
		target < 0 ? stat_target(call, &status)
			   : statx(target, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &status) == 0;
	int result = has_status ? classify_target(call, &status) : LEAVE_TO_KERNEL;
	/* A security module may forbid the duplication. */
	if (result == 0 && target < 0)
		result = failure_of(call);
	else if (result == 0)
		result = call->kind == CALL_FLOCK ? lock_directory(call, target)
		                                  : sync_filesystem(call, target);
	/* Close before responding, so that the process's own close is the last one and releases the lock. */
	close(target);
	return result;
}

/* Tells the file server about an inotify watch, or asks for a notice if the watch is on a network filesystem. */
static int report_watch(const struct call *call)
{
	char name[PATH_MAX] = "", path[PATH_MAX];
	struct named_file file;
	/* The read is short if the string is near the end of its mapping. */
	read_process_memory(call->thread_id, call->arguments[1], name, sizeof name - 1);
	bool exists = open_named_file(call, name, &file, path) && file.descriptor >= 0;
	int kind = exists ? read_mount_kind(call, file.status.st_dev) : MOUNT_LOCAL;
	if (kind != MOUNT_LOCAL && (S_ISREG(file.status.st_mode) || S_ISDIR(file.status.st_mode))) {
		long flags = kind == MOUNT_FORWARDED ? 0 : WATCH_FAILED_FLAG;
		int target = open(flags ? "/" : get_file_address(file.descriptor).local.sun_path, O_RDONLY);
		ioctl(target, WATCH_IOCTL, (long)call->thread_id << IOCTL_THREAD_SHIFT | flags);
		close(target);
	}
	close(file.descriptor);
	return LEAVE_TO_KERNEL;
}

void handle_file_call(const struct call *call)
{
	struct statx status;
	int mode = get_lock_mode(call);
	bool is_valid = mode == LOCK_SH || mode == LOCK_EX || mode == LOCK_UN;
	/* Most calls lock a regular file, for which FUSE has a request. */
	if (call->kind == CALL_FLOCK &&
	    (!is_valid || (stat_target(call, &status) && !S_ISDIR(status.stx_mode))))
		respond(call, LEAVE_TO_KERNEL);
	else if (!start_call(call, call->kind == CALL_INOTIFY_ADD_WATCH ? report_watch : perform_call))
		/* sync(2) has no way to report a failure, so it is worth delaying other calls. */
		respond(call, call->kind == CALL_SYNC ? perform_call(call) : failure_of(call));
}
