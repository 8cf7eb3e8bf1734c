/*
 * Joins the namespaces of `dsh-files mount` with setns(2), and adjusts the paths in environment variables so
 * that they are valid in the new mount namespace.
 */
#include "join-namespace.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "command-registry.h"
#include "constants.generated.h"
#include "descriptors.h"
#include "environment.h"
#include "memory.h"
#include "syscall-filter.h"

/* The path at which this node's own root directory appears inside the mount namespace. */
static const char node_root[] = NODE_ROOT;

bool is_remote_filesystem_alive(const struct command *command)
{
	char path[64], program[PATH_MAX];
	if (command->namespace_pid == 0)
		return true;
	/* The kernel may have given the PID to another process. */
	snprintf(path, sizeof path, "/proc/%ju/exe", (uintmax_t)command->namespace_pid);
	read_symlink(AT_FDCWD, path, program, sizeof program);
	const char *name = strrchr(program, '/');
	return name != NULL && strncmp(name, "/dsh-files", 10) == 0;
}

/*
 * Joins one namespace of process `pid`. It is not an error if this process is already in that namespace: when
 * the user is root, `dsh-files mount` creates no separate user namespace.
 */
static bool join_one_namespace(uint64_t pid, const char *proc_name, int clone_flag)
{
	char path[64], current_path[64];
	struct stat target, current;
	snprintf(path, sizeof path, "/proc/%ju/ns/%s", (uintmax_t)pid, proc_name);
	snprintf(current_path, sizeof current_path, "/proc/self/ns/%s", proc_name);
	int namespace = open(path, O_RDONLY | O_CLOEXEC);
	if (namespace < 0)
		return false;
	bool is_member = fstat(namespace, &target) == 0 && stat(current_path, &current) == 0 &&
	                 target.st_ino == current.st_ino;
	bool is_joined = is_member || setns(namespace, clone_flag) == 0;
	close(namespace);
	return is_joined;
}

/* The directories whose paths are the same inside and outside the mount namespace. */
static const char *const node_local_prefixes[] = {"/run/", "/dev/", "/proc/", "/sys/", NULL};

/*
 * Prefixes the path in a session variable (environment.h) with /.dsh/node, because the
 * node's own files appear under that directory in the mount namespace. Returns the new NAME=VALUE string, or
 * `variable` itself if it needs no change.
 */
static char *prefix_path_with_node_root(char *variable)
{
	/* For example, SSH_AUTH_SOCK=/tmp/ssh-x/agent.1 or KRB5CCNAME=FILE:/tmp/krb5cc_1000. */
	char *path = strchr(variable, '/');
	if (path == NULL || (path[-1] != '=' && path[-1] != ':') || has_any_prefix(path, node_local_prefixes))
		return variable;
	size_t prefix_length = (size_t)(path - variable);
	char *changed = allocate(1, strlen(variable) + sizeof node_root);
	sprintf(changed, "%.*s%s%s", (int)prefix_length, variable, node_root, path);
	return changed;
}

static bool join_user_and_mount_namespaces(uint64_t pid)
{
	/* A reused supervisor may already have joined these namespaces for an earlier command. */
	static uint64_t joined_pid;
	if (joined_pid == pid)
		return true;
	if (!join_one_namespace(pid, "user", CLONE_NEWUSER) || !join_one_namespace(pid, "mnt", CLONE_NEWNS))
		return false;
	for (char **each = environ; *each != NULL; each += 1)
		if (is_session_variable(*each))
			*each = prefix_path_with_node_root(*each);
	joined_pid = pid;
	return true;
}

bool join_namespace(const struct command *command, struct failure *failure)
{
	uint64_t pid = command->namespace_pid;
	errno = ESRCH;
	if (pid == 0)
		return true;
	if (is_remote_filesystem_alive(command) && join_user_and_mount_namespaces(pid) &&
	    intercept_syscalls(command) && register_command(command->command_id)) {
		/* This fails harmlessly if the user namespace maps only the caller's IDs. */
		(void)!setgroups(command->group_count, command->groups);
		return true;
	}
	failure_set(failure, FAILURE_NO_DIRECTORY,
	            "cannot join the mount namespace of the remote filesystem: %s", strerror(errno));
	return false;
}

void add_driver_library_path(char **environment, struct arena *arena)
{
	static const char empty[] = "LD_LIBRARY_PATH=";
	if (access(DRIVER_LINK_DIRECTORY, F_OK) < 0)
		return;
	while (*environment != NULL && !has_same_variable_name(*environment, empty))
		environment += 1;
	const char *variable = *environment != NULL ? *environment : empty;
	*environment = arena_allocate(arena, 1, strlen(variable) + sizeof ":" DRIVER_LINK_DIRECTORY);
	/* Avoid an empty element, which would mean the current directory. */
	sprintf(*environment, "%s%s" DRIVER_LINK_DIRECTORY, variable,
	        strcmp(variable, empty) == 0 ? "" : ":");
}
