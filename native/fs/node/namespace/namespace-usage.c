/* Searches /proc for the users of the mount namespace. */
#include "namespace-usage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "kernel-abi.h"

/*
 * Returns 1 if a thread has this process's mount namespace or a forwarded root directory, 0 if not, and -1 with
 * errno set on failure. Both tests are needed: a sandboxed process has its own mount namespace, and a process
 * in a chroot may have a node-local root. Uses only cached attributes, because the main thread must not wait
 * for the filesystem that it serves.
 */
static int shares_mounts(const struct connections *connections, int proc, int task_directory)
{
	struct statx own_namespace, namespace, root;
	if (statx(task_directory, "ns/mnt", AT_STATX_DONT_SYNC, 0, &namespace) < 0 ||
	    statx(task_directory, "root", AT_STATX_DONT_SYNC, 0, &root) < 0 ||
	    statx(proc, "self/ns/mnt", AT_STATX_DONT_SYNC, 0, &own_namespace) < 0)
		return -1;
	for (size_t i = 0; i < connections->count; i += 1)
		if (connections->all[i]->device_number == makedev(root.stx_dev_major, root.stx_dev_minor))
			return 1;
	return namespace.stx_ino == own_namespace.stx_ino;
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
static bool any_entry_uses_namespace(const struct connections *connections, int proc, int parent,
                                     const char *name)
{
	DIR *entries = fdopendir(openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	bool is_found = false;
	for (const struct dirent *each; entries != NULL && !is_found && (each = readdir(entries)) != NULL;) {
		if (each->d_name[0] < '1' || each->d_name[0] > '9')
			continue;
		int task_directory = openat(dirfd(entries), each->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
		if (task_directory < 0)
			continue;
		int result = shares_mounts(connections, proc, task_directory);
		if (result >= 0)
			is_found = result == 1 && !is_dsh_process(task_directory);
		else if (errno == ENOENT)
			/* The process's main thread has exited, but its other threads may still be running. */
			is_found = any_entry_uses_namespace(connections, proc, task_directory, "task");
		close(task_directory);
	}
	if (entries != NULL)
		closedir(entries);
	return is_found;
}

bool is_namespace_in_use(const struct connections *connections, int proc)
{
	return any_entry_uses_namespace(connections, proc, proc, ".");
}
