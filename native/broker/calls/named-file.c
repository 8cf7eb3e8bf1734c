/* Resolves a path with the root and working directory of the thread that has named it. */
#include "named-file.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "descriptors.h"

static bool read_proc_link(int proc, const char *link, char path[PATH_MAX])
{
	return *read_symlink(proc, link, path, PATH_MAX) != '\0';
}

/* Returns the part of a path below /proc/self, or NULL if the path does not lead through that directory. */
static const char *strip_proc_self(const char *name)
{
	if (strncmp(name, "/proc/self/", 11) == 0 || strncmp(name, "/proc/thread-self/", 18) == 0)
		return strchr(name + strlen("/proc/"), '/') + 1;
	return strncmp(name, "/dev/fd/", 8) == 0 ? name + strlen("/dev/") : NULL;
}

/* Opens `name` without following /proc/self to the broker. Programs use such paths to shorten long ones. */
static int open_as_thread(const struct call *call, const char *name)
{
	const char *below_self = strip_proc_self(name);
	char path[PATH_MAX + 32];
	if (name[0] != '/')
		snprintf(path, sizeof path, "%d/cwd/%s", call->thread_id, name);
	else if (below_self != NULL)
		snprintf(path, sizeof path, "%d/%s", call->thread_id, below_self);
	else
		strcpy(path, name);
	return openat(call->proc, path, O_PATH);
}

static bool make_absolute(const struct call *call, const char *name, char path[PATH_MAX])
{
	char link[32];
	snprintf(link, sizeof link, "%d/cwd", call->thread_id);
	path[0] = '\0';
	if (name[0] != '/' && !read_proc_link(call->proc, link, path))
		return false;
	size_t length = strlen(path);
	errno = ENAMETOOLONG;
	return length + (size_t)snprintf(path + length, PATH_MAX - length, "%s%s", length > 0 ? "/" : "",
	                                 name) <
	       PATH_MAX;
}

bool open_named_file(const struct call *call, const char *name, struct named_file *file, char path[PATH_MAX])
{
	char root[32];
	snprintf(root, sizeof root, "%d/root", call->thread_id);
	file->descriptor = -1;
	/* With its own CLONE_FS, only this thread changes its directories. */
	if (!read_proc_link(call->proc, root, path) || unshare(CLONE_FS) < 0 || fchdir(call->proc) < 0 ||
	    chroot(root) < 0)
		return false;
	file->is_sandboxed = strcmp(path, "/") != 0 || !shares_namespace(call, "mnt");
	file->descriptor = open_as_thread(call, name);
	if (fstat(file->descriptor, &file->status) == 0)
		return read_proc_link(call->proc, get_file_address(file->descriptor).local.sun_path, path);
	close_descriptor(&file->descriptor);
	return make_absolute(call, name, path);
}

union address get_file_address(int descriptor)
{
	union address address = {.local.sun_family = AF_UNIX};
	snprintf(address.local.sun_path, sizeof address.local.sun_path, "self/fd/%d", descriptor);
	return address;
}

bool is_runtime_path(const char *path)
{
	return (strncmp(path, "/run/", 5) == 0 && strncmp(path, "/run/media/", 11) != 0) ||
	       strncmp(path, "/dev/", 5) == 0;
}
