/* Finds out whether any process still uses the view, such as a daemon that a command has started. */
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node.h"

/* Never asks a file system, because the main thread must not wait for the one that it serves. */
static bool read_identity(int proc, const char *process, const char *link, struct statx *status)
{
	char path[NAME_MAX + 16];
	snprintf(path, sizeof path, "%s/%s", process, link);
	return statx(proc, path, AT_STATX_DONT_SYNC, 0, status) == 0;
}

/* A sandbox has another mount namespace, and a chroot may have another root, so either one counts. */
static bool is_in_view(int proc, const char *process, const struct statx *namespace, const struct statx *root)
{
	struct statx other;
	if (read_identity(proc, process, "ns/mnt", &other) && other.stx_ino == namespace->stx_ino)
		return true;
	return read_identity(proc, process, "root", &other) && other.stx_dev_major == root->stx_dev_major &&
	       other.stx_dev_minor == root->stx_dev_minor;
}

/* This process, its watchdog, and supervisors that wait for the next command. */
static bool is_part_of_dsh(int proc, const char *process)
{
	char path[NAME_MAX + 16], program[PATH_MAX];
	snprintf(path, sizeof path, "%s/exe", process);
	ssize_t length = readlinkat(proc, path, program, sizeof program - 1);
	program[length > 0 ? length : 0] = '\0';
	const char *name = strrchr(program, '/');
	/* Prefixes, because the kernel appends " (deleted)" after an upgrade. */
	return name != NULL && (strncmp(name, "/dsh-files", 10) == 0 || strncmp(name, "/dshexec-serve", 14) == 0);
}

bool is_view_in_use(int proc)
{
	struct statx namespace, root;
	if (!read_identity(proc, "self", "ns/mnt", &namespace) || !read_identity(proc, "self", "root", &root))
		return false;
	DIR *processes = fdopendir(openat(proc, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	if (processes == NULL)
		return true;
	const struct dirent *each;
	while ((each = readdir(processes)) != NULL)
		if (each->d_name[0] >= '1' && each->d_name[0] <= '9' &&
		    is_in_view(proc, each->d_name, &namespace, &root) && !is_part_of_dsh(proc, each->d_name))
			break;
	bool is_found = each != NULL;
	closedir(processes);
	return is_found;
}
