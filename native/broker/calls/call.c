/* Access to the process that has made an intercepted call, and the thread that performs the call for it. */
#include "call.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "descendants.h"
#include "map.h"
#include "memory.h"
#include "mount-kind.h"

void respond(const struct call *call, int result)
{
	struct seccomp_notif_resp response = {.id = call->id};
	if (result == LEAVE_TO_KERNEL)
		response.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
	else
		response.error = -result;
	ioctl(call->listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static void *run_call(void *argument)
{
	struct call *call = argument;
	respond(call, call->perform(call));
	close(call->listener);
	free(call);
	return NULL;
}

bool start_call(const struct call *call, int (*perform)(const struct call *call))
{
	pthread_t thread;
	pthread_attr_t attributes;
	struct call *copy = copy_bytes(call, sizeof *call);
	copy->perform = perform;
	copy->listener = dup(call->listener);
	/* glibc's pthread_detach can crash if the thread exits at the same moment (bug 19951). */
	pthread_attr_init(&attributes);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	if (copy->listener >= 0 && pthread_create(&thread, &attributes, run_call, copy) == 0)
		return true;
	close(copy->listener);
	free(copy);
	return false;
}

pid_t read_process_id(const struct call *call)
{
	return read_status_pid(call->proc, call->thread_id, "\nTgid:");
}

int duplicate_descriptor(const struct call *call)
{
	int process = (int)syscall(NR_PIDFD_OPEN, call->thread_id, PIDFD_THREAD);
	if (process < 0)
		process = (int)syscall(NR_PIDFD_OPEN, read_process_id(call), 0);
	if (process < 0)
		return -1;
	int duplicate = (int)syscall(NR_PIDFD_GETFD, process, (int)call->arguments[0], 0);
	close(process);
	return duplicate;
}

int read_mount_kind(const struct call *call, dev_t device)
{
	int file = openat(call->proc, "self/mountinfo", O_RDONLY | O_CLOEXEC);
	FILE *mounts = file < 0 ? NULL : fdopen(file, "r");
	if (mounts == NULL)
		return -1;
	enum mount_kind kind = mount_kind_in_table(mounts, device);
	fclose(mounts);
	return (int)kind;
}

bool shares_namespace(const struct call *call, const char *kind)
{
	char path[64], own_path[64];
	struct stat status, own;
	snprintf(path, sizeof path, "%d/ns/%s", call->thread_id, kind);
	snprintf(own_path, sizeof own_path, "self/ns/%s", kind);
	return fstatat(call->proc, path, &status, 0) < 0 || fstatat(call->proc, own_path, &own, 0) < 0 ||
	       status.st_ino == own.st_ino;
}

bool is_call_pending(const struct call *call)
{
	return ioctl(call->listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &call->id) == 0;
}

bool has_pending_signal(const struct call *call)
{
	/* A signal does not end the thread's wait (install_listener), but turns it into an uninterruptible one. */
	char status[STATUS_BYTES];
	return *read_status_field(call->proc, call->thread_id, "\nState:\t", status) == 'D';
}

void set_attempt_in_progress(const struct call *call, bool is_in_progress)
{
	static struct map attempts;
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static pthread_cond_t attempt_ended = PTHREAD_COND_INITIALIZER;
	pthread_mutex_lock(&lock);
	while (is_in_progress && map_get(&attempts, (uint64_t)call->thread_id) != NULL)
		pthread_cond_wait(&attempt_ended, &lock);
	map_put(&attempts, (uint64_t)call->thread_id, is_in_progress ? &attempts : NULL);
	pthread_cond_broadcast(&attempt_ended);
	pthread_mutex_unlock(&lock);
}
