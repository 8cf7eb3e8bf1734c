/* Looks processes up in /proc and in the command registry. */
#include "command-lookup.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "command-registry.h"
#include "descendants.h"
#include "node/kernel/fuse-messages.h"
#include "wire/wire.h"

/* Returns whether a process keeps running once its command has exited by itself. */
static bool may_outlive_command(const struct command_lookup *commands, const struct origin *origin)
{
	return origin->is_daemon || has_released_leftovers(commands->registry, origin->command);
}

struct origin find_origin(const struct command_lookup *commands, pid_t thread)
{
	/* The supervisor leads the command's session, so the first iteration succeeds unless setsid(2) was called. */
	for (pid_t pid = thread; pid > 1; pid = read_status_pid(commands->proc, pid, "\nPPid:")) {
		pid_t session = getsid(pid);
		uint32_t entry = session > 0 ? find_registered_command(commands->registry, session) : 0;
		struct origin origin = {entry & COMMAND_ID_MASK, session, thread, pid != thread};
		if (entry & COMMAND_EXITED && may_outlive_command(commands, &origin))
			break;
		if (entry != 0)
			return origin;
	}
	return (struct origin){.thread = thread};
}

/* Returns the flags of the origin's command in the registry, or all of them if it is no longer registered. */
static uint32_t read_command_flags(const struct command_lookup *commands, const struct origin *origin)
{
	uint32_t entry = find_registered_command(commands->registry, origin->supervisor);
	return ((entry & COMMAND_ID_MASK) == origin->command ? entry : UINT32_MAX) & ~COMMAND_ID_MASK;
}

struct origin find_request_origin(const struct command_lookup *commands, const struct fuse_in_header *header,
                                  struct origin *opener)
{
	const struct fuse_ioctl_in *ioctl = (const void *)(header + 1);
	/* The syscall broker makes an IOCTL on behalf of another process. */
	pid_t thread = (pid_t)(header->opcode == FUSE_IOCTL ? ioctl->arg >> IOCTL_THREAD_SHIFT : header->pid);
	if (opener == NULL)
		return find_origin(commands, thread);
	struct origin origin = *opener;
	pid_t session = thread == 0 || is_made_by_kernel(header) ? -1 : getsid(thread);
	if (session > 0) {
		opener->thread = origin.thread = thread;
		origin.is_daemon = origin.command != 0 && session != origin.supervisor;
		opener->is_daemon |= origin.is_daemon;
	}
	bool has_outlived_command = may_outlive_command(commands, &origin) &&
	                            read_command_flags(commands, &origin) & COMMAND_EXITED;
	return has_outlived_command ? (struct origin){.thread = origin.thread} : origin;
}

/*
 * Extends a lineage that ends in an orphan, because a background subshell keeps a script's $$ after the script has
 * exited. Linux forgets such ancestors, but they got their IDs between the process group's leader and the orphan.
 */
static size_t add_exited_ancestors(uint32_t pids[LINEAGE_MAX], size_t count)
{
	pid_t oldest = (pid_t)pids[count - 1], leader = getpgid(oldest);
	if (leader <= 1 || leader == oldest || count == LINEAGE_MAX)
		return count;
	pids[count++] = (uint32_t)leader;
	for (pid_t pid = oldest - 1; pid > leader && count < LINEAGE_MAX; pid -= 1)
		pids[count++] = (uint32_t)pid;
	return count;
}

size_t list_lineage(const struct command_lookup *commands, const struct origin *origin,
                    uint32_t pids[LINEAGE_MAX])
{
	size_t count = 0;
	for (pid_t pid = read_status_pid(commands->proc, origin->thread, "\nTgid:");
	     pid > 1 && pid != origin->supervisor && count < LINEAGE_MAX;
	     pid = read_status_pid(commands->proc, pid, "\nPPid:"))
		pids[count++] = (uint32_t)pid;
	return count > 0 ? add_exited_ancestors(pids, count) : 0;
}

bool is_command_canceled(const struct command_lookup *commands, const struct origin *origin)
{
	uint32_t flags = origin->command == 0 ? 0 : read_command_flags(commands, origin);
	return flags & COMMAND_CANCELED && !(flags & COMMAND_EXITED && may_outlive_command(commands, origin));
}

static uint64_t parse_signal_set(const char *status, const char *label)
{
	const char *field = strstr(status, label);
	return field == NULL ? 0 : strtoull(field + strlen(label), NULL, 16);
}

/*
 * Returns true if a pending signal will terminate the thread. A signal that was sent to a whole process stays pending
 * while the process exits.
 */
static bool has_fatal_signal(const struct command_lookup *commands, pid_t thread)
{
	static const int harmless[] = {SIGCHLD, SIGCONT, SIGSTOP, SIGTSTP,
	                               SIGTTIN, SIGTTOU, SIGURG,  SIGWINCH};
	char text[STATUS_BYTES];
	const char *status = read_status_field(commands->proc, thread, "Name:", text);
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

bool is_being_killed(const struct command_lookup *commands, const struct origin *origin)
{
	return is_command_canceled(commands, origin) || has_fatal_signal(commands, origin->thread);
}
