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

#include "host-variables.h"
#include "memory.h"

/* Where a view has the node's own root directory, and the libraries of its GPU drivers. */
static const char node_root[] = "/.dsh/node";
static const char drivers[] = "/.dsh/gpu";

/* The number may be that of another process by now. */
static bool is_view(uint64_t process)
{
	char path[64], program[PATH_MAX];
	snprintf(path, sizeof path, "/proc/%ju/exe", (uintmax_t)process);
	ssize_t length = readlink(path, program, sizeof program - 1);
	program[length > 0 ? length : 0] = '\0';
	const char *name = strrchr(program, '/');
	return name != NULL && strncmp(name, "/dsh-files", 10) == 0;
}

bool has_files(const struct command *command)
{
	return command->view == 0 || is_view(command->view);
}

/* Being in it already is no error: root needs no namespace of users. */
static bool join(uint64_t process, const char *kind, int type)
{
	char path[64], own[64];
	struct stat there, here;
	snprintf(path, sizeof path, "/proc/%ju/ns/%s", (uintmax_t)process, kind);
	snprintf(own, sizeof own, "/proc/self/ns/%s", kind);
	int namespace = open(path, O_RDONLY | O_CLOEXEC);
	if (namespace < 0)
		return false;
	bool is_there = fstat(namespace, &there) == 0 && stat(own, &here) == 0 && there.st_ino == here.st_ino;
	bool is_joined = is_there || setns(namespace, type) == 0;
	close(namespace);
	return is_joined;
}

/* These are the node's in a view, too. */
static bool is_of_place(const char *path)
{
	static const char *const places[] = {"/run/", "/dev/", "/proc/", "/sys/"};
	for (size_t i = 0; i < sizeof places / sizeof places[0]; i += 1)
		if (strncmp(path, places[i], strlen(places[i])) == 0)
			return true;
	return false;
}

/* This node's value of a host variable, as it must be in a view: the node's own files have other paths there. */
static char *variable_in_view(char *variable)
{
	/* Such as SSH_AUTH_SOCK=/tmp/ssh-x/agent.1, and KRB5CCNAME=FILE:/tmp/krb5cc_1000. */
	char *path = strchr(variable, '/');
	if (path == NULL || (path[-1] != '=' && path[-1] != ':') || is_of_place(path))
		return variable;
	size_t before = (size_t)(path - variable);
	char *changed = allocate(1, strlen(variable) + sizeof node_root);
	sprintf(changed, "%.*s%s%s", (int)before, variable, node_root, path);
	return changed;
}

static bool enter(uint64_t process)
{
	/* The supervisor may be in it since an earlier command. */
	static uint64_t entered;
	if (entered == process)
		return true;
	if (!join(process, "user", CLONE_NEWUSER) || !join(process, "mnt", CLONE_NEWNS))
		return false;
	for (char **each = environ; *each != NULL; each += 1)
		if (is_host_variable(*each))
			*each = variable_in_view(*each);
	entered = process;
	return true;
}

bool join_view(const struct command *command, struct failure *failure)
{
	uint64_t process = command->view;
	errno = ESRCH;
	if (process == 0)
		return true;
	if (is_view(process) && enter(process)) {
		/* It fails where the node knows only the caller's number. */
		if (setgroups(command->group_count, command->groups) < 0)
			errno = 0;
		return true;
	}
	failure_set(failure, FAILURE_NO_DIRECTORY, "cannot join the view of your files there: %s",
	            strerror(errno));
	return false;
}

size_t add_drivers(char **variables, size_t count)
{
	static char path[] = "LD_LIBRARY_PATH=/.dsh/gpu";
	bool is_added = false;
	if (access(drivers, F_OK) < 0)
		return count;
	for (size_t i = 0; i < count; i += 1) {
		char *variable = variables[i];
		bool is_of_libraries = has_same_name(variable, path);
		if (!is_of_libraries && !has_same_name(variable, "PATH"))
			continue;
		size_t length = strlen(variable);
		variables[i] = allocate(1, length + sizeof drivers + 1);
		/* An empty part would mean the current directory. */
		sprintf(variables[i], "%s%s%s", variable, variable[length - 1] == '=' ? "" : ":", drivers);
		is_added = is_added || is_of_libraries;
	}
	if (!is_added)
		variables[count++] = path;
	return count;
}
