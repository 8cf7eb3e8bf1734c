/*
 * Applies a command's descriptors, directory, umask, priority, limits and signal dispositions, then execs it.
 */
#include "launch.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "command/supervisor-socket.h"
#include "constants.generated.h"
#include "directory-check.h"
#include "environment.h"
#include "inherited-descriptors.h"
#include "installation.h"
#include "join-namespace.h"
#include "memory.h"
#include "path-search.h"
#include "priority.h"
#include "program.h"
#include "recipe/build-context.h"
#include "signal-set.h"

/* Starts a process group, so that signals reach the command and its children, but not the supervisor. */
static void become_process_group_leader(const struct endpoints *ends)
{
	setpgid(0, 0);
	if (ends->slave >= 0)
		tcsetpgrp(ends->slave, getpid());
}

/*
 * Sets up descriptors 0, 1 and 2. A descriptor without an endpoint remains /dev/null, inherited from the
 * supervisor.
 */
static bool set_descriptors(const struct command *command, const struct endpoints *ends)
{
	for (int descriptor = 0; descriptor < STREAM_COUNT; descriptor += 1) {
		int end = ends->command[descriptor];
		if (end >= 0 && dup2(end, descriptor) < 0)
			return false;
		if (command->closed & (1 << descriptor))
			close(descriptor);
	}
	return true;
}

/*
 * Ignores the signals that the caller of dsh ignores, and unblocks all signals. The other signals already have
 * their default disposition, inherited from the supervisor.
 */
static void set_signals(const struct command *command)
{
	for (int number = 1; number <= SIGNAL_NUMBER_MAX; number += 1)
		if ((command->ignored_signals >> (number - 1) & 1) != 0)
			signal(number, SIG_IGN);
	sigprocmask(SIG_SETMASK, SIGNAL_SET(0), NULL);
}

/* Applies the caller's resource limits, capped at this node's hard limits. Other limits remain unchanged. */
static void apply_limits(const struct command *command)
{
	for (size_t i = 0; i < command->limit_count; i += 1) {
		const struct resource_limit *limit = &command->limits[i];
		struct rlimit current;
		if (getrlimit(limit->resource, &current) < 0)
			continue;
		/* Both RLIM_INFINITY and the protocol's "unlimited" are UINT64_MAX, so they need no special case. */
		rlim_t hard = MIN(limit->hard, current.rlim_max);
		current = (struct rlimit){.rlim_cur = MIN(limit->soft, hard), .rlim_max = hard};
		setrlimit(limit->resource, &current);
	}
}

char **make_environment(const struct command *command, struct arena *arena)
{
	size_t count = command->environment_count;
	char **environment = arena_allocate(arena, count + count_strings(environ) + 2, sizeof(char *));
	memcpy(environment, command->environment, count * sizeof(char *));
	for (char **each = environ; *each != NULL; each += 1)
		if (is_session_variable(*each) && find_same_variable(command->environment, *each) == NULL)
			environment[count++] = *each;
	if (command->namespace_pid != 0)
		add_driver_library_path(environment, arena);
	return environment;
}

/*
 * Changes to the working directory and checks its inode number, because on NFS the same path may lead to a
 * different directory on this node.
 */
static bool enter_directory(const struct command *command, struct failure *failure)
{
	struct stat status;
	bool is_entered = chdir(command->directory) == 0 && stat(".", &status) == 0;
	if (is_entered && (command->directory_inode == 0 || status.st_ino == command->directory_inode))
		return true;
	const char *reason =
		is_entered ? "that path is a different directory on the remote node" : strerror(errno);
	failure_set(failure, FAILURE_NO_DIRECTORY, "cannot enter %s on %s: %s; %s", command->directory,
	            host_name(), reason,
	            command->uses_node_login ? "copy the directory to that node, or change to one that it has"
	                                     : "share that directory");
	return false;
}

/*
 * The private directory for the temporary files of a command's compilers. It is on the mount namespace's own tmpfs,
 * so it vanishes with that namespace even if no process is left to remove it.
 */
#define TEMPORARY_FORMAT "/.dsh/tmp-%u"

/* A link to the node's own build hook, whose path may have characters that LD_PRELOAD does not allow. */
static const char hook_link[] = "/.dsh/dsh-hook.so";

/*
 * Executes the program with a private temporary directory for its compilers. If that cannot be created, they
 * use the caller's /tmp.
 */
static void exec_with_compiler_directory(const struct command *command, struct failure *failure)
{
	char variable[32], path[sizeof NODE_ROOT + PATH_MAX] = NODE_ROOT;
	snprintf(variable, sizeof variable, "TMP=" TEMPORARY_FORMAT, (unsigned)command->command_id);
	struct build_context context = {.client_path = "", hook_link, "", "", .temporary_variable = variable};
	char *storage[measure_build_environment(&context, environ)];
	/* An earlier command may have created the link. */
	if (build_installed_path(1, "dsh-hook.so", path + strlen(path)))
		(void)!symlink(path, hook_link);
	if (mkdir(strchr(variable, '/'), 0700) == 0 &&
	    find_executable(command->arguments[0], getenv("PATH"), path))
		environ = make_remote_environment(&context, path, command->arguments, environ, storage);
	exec_program(command->arguments, failure);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *position)
{
	(void)status, (void)type, (void)position;
	return remove(path);
}

void remove_compiler_directory(const struct command *command)
{
	enum { DEPTH_MAX = 16 };
	char path[32];
	snprintf(path, sizeof path, TEMPORARY_FORMAT, (unsigned)command->command_id);
	if (command->has_compiler_directory)
		nftw(path, remove_entry, DEPTH_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

static void set_up_and_exec(const struct command *command, const struct endpoints *ends,
                            int supervisor_socket, int *exec_pipe, struct failure *failure)
{
	become_process_group_leader(ends);
	if (!set_descriptors(command, ends) ||
	    !place_inherited_descriptors(command, ends, (int *[]){&supervisor_socket, exec_pipe, NULL})) {
		failure_set(failure, FAILURE_SPAWN_FAILED, "%s: %s", command->arguments[0], strerror(errno));
		return;
	}
	limit_memory(command->memory_limit);
	if (!enter_directory(command, failure))
		return;
	umask((mode_t)command->umask);
	/* This fails harmlessly if the user may not have that priority on this node. */
	if (command->has_nice)
		setpriority(PRIO_PROCESS, 0, command->nice - NICE_OFFSET);
	lower_process_priority(command->min_nice);
	apply_limits(command);
	set_signals(command);
	/* Check for cancellation last, because entering the directory may have taken a long time. */
	if (!may_start_command(supervisor_socket))
		kill(getpid(), SIGKILL);
	if (command->is_directory_check)
		_exit(describe_directory(command->arguments));
	if (command->has_compiler_directory)
		exec_with_compiler_directory(command, failure);
	else
		exec_program(command->arguments, failure);
}

static void die_with_parent(pid_t parent)
{
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(0);
}

_Noreturn void launch(const struct command *command, const struct endpoints *ends, int supervisor_socket,
                      int exec_pipe, pid_t supervisor)
{
	struct failure failure = {0};
	/* Do this first, so that this process dies even if the supervisor is killed early. */
	die_with_parent(supervisor);
	set_up_and_exec(command, ends, supervisor_socket, &exec_pipe, &failure);
	if (write(exec_pipe, &failure, sizeof failure) < 0)
		_exit(1);
	_exit(0);
}
