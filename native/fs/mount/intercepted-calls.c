/*
 * Performs flock(2), syncfs(2) and sync(2) on behalf of an intercepted process (syscall-broker.c).
 *
 * The broker duplicates the process's descriptor and calls an ioctl on it (wire.h). For flock(2), that request
 * reaches the file server with the handle of the open directory, and the file server holds the lock until the handle
 * is released. So the lock belongs to the open file description, as flock(2) requires.
 *
 * The kernel does not announce that a signal has interrupted an intercepted call. A blocking flock(2) is therefore
 * a series of non-blocking attempts, each made only if the process is still waiting. No request is ever left
 * queued, where it could take the lock long after the process has given up.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "interception.h"
#include "memory.h"
#include "mount-kind.h"
#include "mount.h"
#include "pidfd.h"
#include "statx.h"

/* The pause between attempts doubles up to this limit. */
enum { RETRY_MS_MAX = 32 };
/* A result other than 0 or an errno value: the kernel must execute the call itself. */
enum { LEAVE_TO_KERNEL = -1 };
/* The kernel's internal result of an interrupted call. It restarts the call, or fails it with EINTR. */
enum { ERESTARTSYS = 512 };

/* An intercepted call: flock(`descriptor`, `operation`), syncfs(`descriptor`) or sync(). */
struct call {
	enum call_kind { CALL_FLOCK, CALL_SYNCFS, CALL_SYNC } kind;
	/* The node's /proc. */
	int proc;
	/* The seccomp listener, and its ID for the call. */
	int listener;
	uint64_t id;
	pid_t thread_id;
	int descriptor;
	int operation;
};

/*
 * The calling threads for which an attempt is in progress. A thread whose call was interrupted may already have
 * made the next one, which must not overtake that attempt.
 */
static struct map attempts;
static pthread_mutex_t attempts_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t attempt_ended = PTHREAD_COND_INITIALIZER;

static void respond(const struct call *call, int result)
{
	struct seccomp_notif_resp response = {.id = call->id};
	if (result == LEAVE_TO_KERNEL)
		response.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
	else
		response.error = -result;
	ioctl(call->listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

/* Reads the cached type and device of the file to lock. Fails for a process that is not dumpable. */
static bool stat_target(const struct call *call, struct statx *status)
{
	char path[64];
	snprintf(path, sizeof path, "%d/fd/%d", call->thread_id, call->descriptor);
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
	int file = openat(call->proc, "self/mountinfo", O_RDONLY | O_CLOEXEC);
	FILE *mounts = file < 0 ? NULL : fdopen(file, "r");
	if (mounts == NULL)
		return failure_of(call);
	enum mount_kind kind =
		mount_kind_in_table(mounts, makedev(status->stx_dev_major, status->stx_dev_minor));
	fclose(mounts);
	return kind == MOUNT_FORWARDED ? 0 : LEAVE_TO_KERNEL;
}

/* Returns a duplicate of the call's descriptor, or -1. For sync(2), opens the process's root directory instead. */
static int duplicate_target(const struct call *call)
{
	char path[64];
	snprintf(path, sizeof path, "%d/root", call->thread_id);
	if (call->kind == CALL_SYNC)
		return openat(call->proc, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int process = (int)syscall(SYS_pidfd_open, call->thread_id, PIDFD_THREAD);
	if (process < 0)
		process = (int)syscall(SYS_pidfd_open,
		                       read_status_pid(call->proc, call->thread_id, "\nTgid:"), 0);
	int duplicate = (int)syscall(SYS_pidfd_getfd, process, call->descriptor, 0);
	close(process);
	return duplicate;
}

static void set_attempt_in_progress(const struct call *call, bool is_in_progress)
{
	pthread_mutex_lock(&attempts_lock);
	while (is_in_progress && map_get(&attempts, (uint64_t)call->thread_id) != NULL)
		pthread_cond_wait(&attempt_ended, &attempts_lock);
	map_put(&attempts, (uint64_t)call->thread_id, is_in_progress ? &attempts : NULL);
	pthread_cond_broadcast(&attempt_ended);
	pthread_mutex_unlock(&attempts_lock);
}

/* Makes one non-blocking attempt. Returns 0 or an errno value. */
static int attempt_lock(const struct call *call, int directory)
{
	int error = EINTR;
	long argument = (long)call->thread_id << IOCTL_THREAD_SHIFT | (call->operation & ~LOCK_NB);
	set_attempt_in_progress(call, true);
	if (ioctl(call->listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &call->id) == 0)
		error = ioctl(directory, DIRECTORY_FLOCK_IOCTL, argument) < 0 ? errno : 0;
	set_attempt_in_progress(call, false);
	return error;
}

/* A signal does not end the thread's wait (syscall-filter.c), but turns it into an uninterruptible one. */
static bool has_pending_signal(const struct call *call)
{
	char status[STATUS_BYTES];
	return *read_status_field(call->proc, call->thread_id, "\nState:\t", status) == 'D';
}

static int lock_directory(const struct call *call, int directory)
{
	for (int pause_ms = 1;; pause_ms = pause_ms < RETRY_MS_MAX ? 2 * pause_ms : pause_ms) {
		int error = attempt_lock(call, directory);
		if (error != EWOULDBLOCK || call->operation & LOCK_NB)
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

/* Returns 0, an errno value or LEAVE_TO_KERNEL. */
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

static void *run_call(void *argument)
{
	struct call *call = argument;
	respond(call, perform_call(call));
	close(call->listener);
	free(call);
	return NULL;
}

/* Gives the call a thread, so that a slow disk on the local node delays no other call. */
static bool start_call(const struct call *call)
{
	pthread_t thread;
	struct call *copy = allocate(1, sizeof *copy);
	*copy = *call;
	copy->listener = dup(call->listener);
	if (copy->listener >= 0 && pthread_create(&thread, NULL, run_call, copy) == 0)
		return pthread_detach(thread) == 0;
	close(copy->listener);
	free(copy);
	return false;
}

static enum call_kind kind_of(const struct seccomp_data *data)
{
	bool is_64_bit = (data->arch & __AUDIT_ARCH_64BIT) != 0;
	if (data->nr == (is_64_bit ? SYS_flock : SYS_FLOCK_32_BIT))
		return CALL_FLOCK;
	return data->nr == (is_64_bit ? SYS_sync : SYS_SYNC_32_BIT) ? CALL_SYNC : CALL_SYNCFS;
}

void handle_intercepted_call(int proc, int listener, const struct seccomp_notif *notification)
{
	struct statx status;
	struct call call = {
		.kind = kind_of(&notification->data),
		.proc = proc,
		.listener = listener,
		.id = notification->id,
		.thread_id = (pid_t)notification->pid,
		.descriptor = (int)notification->data.args[0],
		.operation = (int)notification->data.args[1],
	};
	int mode = call.operation & ~LOCK_NB;
	bool is_valid = mode == LOCK_SH || mode == LOCK_EX || mode == LOCK_UN;
	/* Most calls lock a regular file, for which FUSE has a request. */
	if (call.kind == CALL_FLOCK &&
	    (!is_valid || (stat_target(&call, &status) && !S_ISDIR(status.stx_mode))))
		respond(&call, LEAVE_TO_KERNEL);
	else if (!start_call(&call))
		/* sync(2) has no way to report a failure, so it is worth delaying other calls. */
		respond(&call, call.kind == CALL_SYNC ? perform_call(&call) : failure_of(&call));
}
