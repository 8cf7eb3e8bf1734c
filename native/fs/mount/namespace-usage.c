/* Finds out whether any process still uses the view, such as a daemon that a command has started. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "mount.h"

/* What identifies the view. */
struct view {
	struct statx namespace;
	struct statx root;
};

/* Never asks a file system, because the main thread must not wait for the one that it serves. */
static bool read_view(int thread, struct view *view)
{
	return statx(thread, "ns/mnt", AT_STATX_DONT_SYNC, 0, &view->namespace) == 0 &&
	       statx(thread, "root", AT_STATX_DONT_SYNC, 0, &view->root) == 0;
}

/* A sandbox has another mount namespace, and a chroot may have another root, so either one counts. */
static bool is_same_view(const struct view *one, const struct view *other)
{
	return one->namespace.stx_ino == other->namespace.stx_ino ||
	       (one->root.stx_dev_major == other->root.stx_dev_major &&
	        one->root.stx_dev_minor == other->root.stx_dev_minor);
}

/* This process, its watchdog, and supervisors that wait for the next command. */
static bool is_part_of_dsh(int thread)
{
	char program[PATH_MAX];
	ssize_t length = readlinkat(thread, "exe", program, sizeof program - 1);
	program[length > 0 ? length : 0] = '\0';
	char *name = strrchr(program, '/');
	if (name == NULL)
		return false;
	/* The kernel appends " (deleted)" after an upgrade. */
	name[strcspn(name, " ")] = '\0';
	return strcmp(name, "/dsh-files") == 0 || strcmp(name, "/dshexec-serve") == 0;
}

/* Searches the processes of /proc, or the threads of /proc/PID/task. */
static bool has_user(int parent, const char *name, const struct view *own)
{
	DIR *entries = fdopendir(openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	bool is_found = false;
	for (const struct dirent *each; entries != NULL && !is_found && (each = readdir(entries)) != NULL;) {
		struct view view;
		if (each->d_name[0] < '1' || each->d_name[0] > '9')
			continue;
		int thread = openat(dirfd(entries), each->d_name, O_PATH | O_DIRECTORY | O_CLOEXEC);
		if (thread < 0)
			continue;
		if (read_view(thread, &view))
			is_found = is_same_view(&view, own) && !is_part_of_dsh(thread);
		else if (errno == ENOENT)
			/* The main thread has exited, but others may still run. */
			is_found = has_user(thread, "task", own);
		close(thread);
	}
	if (entries != NULL)
		closedir(entries);
	return is_found;
}

bool is_view_in_use(int proc)
{
	struct view own;
	int self = openat(proc, "self", O_PATH | O_DIRECTORY | O_CLOEXEC);
	bool is_known = read_view(self, &own);
	close(self);
	return is_known && has_user(proc, ".", &own);
}
