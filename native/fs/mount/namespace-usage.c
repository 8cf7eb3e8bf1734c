/* Detects whether any process, such as a daemon that a command started, still uses the mount namespace. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mount.h"

/* The mount namespace and the root directory of a thread. */
struct mount_context {
	struct statx namespace;
	struct statx root;
};

/*
 * Reads a thread's mount context from its /proc directory. Uses only cached attributes, because the main thread
 * must not wait for the filesystem that it serves.
 */
static bool read_mount_context(int task_directory, struct mount_context *context)
{
	return statx(task_directory, "ns/mnt", AT_STATX_DONT_SYNC, 0, &context->namespace) == 0 &&
	       statx(task_directory, "root", AT_STATX_DONT_SYNC, 0, &context->root) == 0;
}

/*
 * Returns true if two threads have the same mount namespace, or root directories on the same filesystem. Both
 * tests are needed: a sandboxed process has its own mount namespace but the same root filesystem, and a process
 * in a chroot has the same namespace but may have another root filesystem.
 */
static bool shares_mounts(const struct mount_context *one, const struct mount_context *other)
{
	return one->namespace.stx_ino == other->namespace.stx_ino ||
	       (one->root.stx_dev_major == other->root.stx_dev_major &&
	        one->root.stx_dev_minor == other->root.stx_dev_minor);
}

/*
 * Returns true if the task runs one of dsh's own programs, as this process, its watchdog and supervisors do.
 */
static bool is_dsh_process(int task_directory)
{
	char program[PATH_MAX];
	ssize_t length = readlinkat(task_directory, "exe", program, sizeof program - 1);
	program[length > 0 ? length : 0] = '\0';
	char *name = strrchr(program, '/');
	if (name == NULL)
		return false;
	/* The kernel appends " (deleted)" to the path once an upgrade has replaced the executable. */
	name[strcspn(name, " ")] = '\0';
	return strcmp(name, "/dsh-files") == 0 || strcmp(name, "/dshexec-serve") == 0;
}

/* Searches the processes in /proc, or the threads in /proc/PID/task, for one that uses the namespace. */
static bool any_entry_uses_namespace(int parent, const char *name, const struct mount_context *own_context)
{
	DIR *entries = fdopendir(openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	bool is_found = false;
	for (const struct dirent *each; entries != NULL && !is_found && (each = readdir(entries)) != NULL;) {
		struct mount_context context;
		if (each->d_name[0] < '1' || each->d_name[0] > '9')
			continue;
		int task_directory = openat(dirfd(entries), each->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
		if (task_directory < 0)
			continue;
		if (read_mount_context(task_directory, &context))
			is_found = shares_mounts(&context, own_context) && !is_dsh_process(task_directory);
		else if (errno == ENOENT)
			/* The process's main thread has exited, but its other threads may still be running. */
			is_found = any_entry_uses_namespace(task_directory, "task", own_context);
		close(task_directory);
	}
	if (entries != NULL)
		closedir(entries);
	return is_found;
}

bool is_namespace_in_use(int proc)
{
	struct mount_context own_context;
	int self = openat(proc, "self", O_PATH | O_DIRECTORY | O_CLOEXEC);
	bool has_context = read_mount_context(self, &own_context);
	close(self);
	return has_context && any_entry_uses_namespace(proc, ".", &own_context);
}
