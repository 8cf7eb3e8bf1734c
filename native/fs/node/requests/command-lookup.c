/* Finds the command to which a requesting process belongs, and whether that process is being killed. */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "command-registry.h"
#include "descriptors.h"
#include "node/session/mount.h"

const char *read_status_field(int proc, pid_t pid, const char *label, char text[STATUS_BYTES])
{
	char path[32];
	snprintf(path, sizeof path, "%d/status", pid);
	read_small_file(proc, path, text, STATUS_BYTES);
	const char *field = strstr(text, label);
	return field == NULL ? "" : field + strlen(label);
}

pid_t read_status_pid(int proc, pid_t pid, const char *label)
{
	char text[STATUS_BYTES];
	return atoi(read_status_field(proc, pid, label, text));
}

struct origin find_origin(const struct remote_fs *fs, pid_t thread)
{
	/* The supervisor leads the command's session, so the first iteration succeeds unless setsid(2) was called. */
	for (pid_t pid = thread; pid > 1; pid = read_status_pid(fs->proc, pid, "\nPPid:")) {
		pid_t session = getsid(pid);
		uint32_t entry = session > 0 ? find_registered_command(fs->command_registry, session) : 0;
		if (pid != thread && entry & COMMAND_EXITED)
			break;
		if (entry != 0)
			return (struct origin){entry & COMMAND_ID_MASK, session, thread, pid != thread};
	}
	return (struct origin){.thread = thread};
}

/* Returns the flags of the origin's command in the registry, or all of them if it is no longer registered. */
static uint32_t read_command_flags(const struct remote_fs *fs, const struct origin *origin)
{
	uint32_t entry = find_registered_command(fs->command_registry, origin->supervisor);
	return ((entry & COMMAND_ID_MASK) == origin->command ? entry : UINT32_MAX) & ~COMMAND_ID_MASK;
}

bool is_made_by_kernel(const struct fuse_in_header *header)
{
	const struct fuse_write_in *in = (const void *)(header + 1);
	return header->opcode == FUSE_RELEASE || header->opcode == FUSE_RELEASEDIR ||
	       (header->opcode == FUSE_WRITE && in->write_flags & FUSE_WRITE_CACHE);
}

struct origin find_request_origin(const struct remote_fs *fs, const struct fuse_in_header *header,
                                  struct handle *handle)
{
	const struct fuse_ioctl_in *ioctl = (const void *)(header + 1);
	/* The syscall broker makes an IOCTL on behalf of another process. */
	pid_t thread = (pid_t)(header->opcode == FUSE_IOCTL ? ioctl->arg >> IOCTL_THREAD_SHIFT : header->pid);
	if (handle == NULL)
		return find_origin(fs, thread);
	struct origin origin = handle->origin;
	pid_t session = thread == 0 || is_made_by_kernel(header) ? -1 : getsid(thread);
	if (session > 0) {
		handle->origin.thread = origin.thread = thread;
		origin.is_daemon = origin.command != 0 && session != origin.supervisor;
		handle->origin.is_daemon |= origin.is_daemon;
	}
	bool has_outlived_command = origin.is_daemon && read_command_flags(fs, &origin) & COMMAND_EXITED;
	return has_outlived_command ? (struct origin){.thread = origin.thread} : origin;
}

bool is_command_canceled(const struct remote_fs *fs, const struct origin *origin)
{
	uint32_t flags = origin->command == 0 ? 0 : read_command_flags(fs, origin);
	return flags & COMMAND_CANCELED && !(origin->is_daemon && flags & COMMAND_EXITED);
}

static uint64_t parse_signal_set(const char *status, const char *label)
{
	const char *field = strstr(status, label);
	return field == NULL ? 0 : strtoull(field + strlen(label), NULL, 16);
}

/* A signal that was sent to a whole process stays pending while the process exits. */
static bool has_fatal_signal(const struct remote_fs *fs, pid_t thread)
{
	static const int harmless[] = {SIGCHLD, SIGCONT, SIGSTOP, SIGTSTP,
	                               SIGTTIN, SIGTTOU, SIGURG,  SIGWINCH};
	char text[STATUS_BYTES];
	const char *status = read_status_field(fs->proc, thread, "Name:", text);
	uint64_t fatal = parse_signal_set(status, "\nSigPnd:") | parse_signal_set(status, "\nShdPnd:");
	fatal &= ~(parse_signal_set(status, "\nSigBlk:") | parse_signal_set(status, "\nSigIgn:") |
	           parse_signal_set(status, "\nSigCgt:"));
	for (size_t i = 0; i < sizeof harmless / sizeof harmless[0]; i += 1)
		fatal &= ~(UINT64_C(1) << (harmless[i] - 1));
	/* A debugger may suppress any other signal. */
	if (strstr(status, "\nTracerPid:\t0\n") == NULL)
		fatal &= UINT64_C(1) << (SIGKILL - 1);
	return fatal != 0;
}

bool is_being_killed(const struct remote_fs *fs, const struct origin *origin)
{
	return is_command_canceled(fs, origin) || has_fatal_signal(fs, origin->thread);
}
