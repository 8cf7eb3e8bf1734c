/* Opens files that the node's kernel knows by nodeid. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "server.h"

const char *link_of(const struct file *file, char link[64])
{
	snprintf(link, 64, "/proc/self/fd/%d", file->descriptor);
	return link;
}

int read_status(int directory, const char *name, struct statx *status)
{
	int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | (name[0] == '\0' ? AT_EMPTY_PATH : 0);
	return statx(directory, name, flags, STATX_BASIC_STATS | STATX_BTIME | STATX_MNT_ID, status) < 0
	               ? errno
	               : 0;
}

/* The caller's other programs need some of them as well. */
static size_t read_watches_max(void)
{
	unsigned all = 8192;
	FILE *file = fopen("/proc/sys/fs/inotify/max_user_watches", "re");
	if (file != NULL && fscanf(file, "%u", &all) != 1)
		all = 8192;
	if (file != NULL)
		fclose(file);
	return all / 8;
}

bool open_root(struct server *server, const char *path)
{
	struct statx status;
	/* A user may have 128 of them on some systems. Without one, the kernels there ask anew each time. */
	server->known.notices = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	server->watches_max = read_watches_max();
	server->mount_table = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
	/* An automounter mounts a directory only for those who want to go into it. */
	if (pipe2(server->synced, O_CLOEXEC) < 0)
		return false;
	int descriptor = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (descriptor < 0 && errno == ENOTDIR)
		descriptor = open(path, O_PATH | O_CLOEXEC);
	if (descriptor < 0 || read_status(descriptor, "", &status) != 0)
		return false;
	struct statfs file_system;
	server->is_automounter =
		fstatfs(descriptor, &file_system) == 0 && file_system.f_type == AUTOFS_SUPER_MAGIC;
	struct file *root = known_add(&server->known, &status);
	root->nlookup = 1;
	known_keep(&server->known, &root->descriptor, descriptor);
	return true;
}

/* Opens it from the nearest directory that is open. */
static int open_by_names(const struct file *file)
{
	char path[PATH_MAX];
	size_t at = sizeof path - 1;
	path[at] = '\0';
	do {
		if (file->names == NULL) {
			errno = ESTALE;
			return -1;
		}
		size_t length = strlen(file->names->name);
		if (length + 1 > at) {
			errno = ENAMETOOLONG;
			return -1;
		}
		at -= length;
		memcpy(path + at, file->names->name, length);
		path[--at] = '/';
		file = file->names->directory;
	} while (file->descriptor < 0);
	return openat(file->descriptor, path + at + 1, O_PATH | O_NOFOLLOW | O_CLOEXEC);
}

int open_known(struct server *server, struct file *file)
{
	struct statx status;
	move_to_list(file, &server->known.open_files);
	if (file->descriptor >= 0)
		return 0;
	make_room(server);
	int descriptor = open_by_names(file);
	if (descriptor < 0)
		return errno == ENOENT || errno == ENOTDIR ? ESTALE : errno;
	int error = read_status(descriptor, "", &status);
	if (error == 0 && !is_same_file(&file->cached, &status))
		error = ESTALE;
	if (error != 0) {
		close(descriptor);
		return error;
	}
	known_keep(&server->known, &file->descriptor, descriptor);
	return 0;
}

int enter_directory(struct server *server, struct file *directory)
{
	struct statx status;
	int error = open_known(server, directory);
	const struct entry *entry = directory->names;
	bool may_be_automount =
		server->is_child && entry != NULL &&
		(server->is_automounter || directory->cached.stx_attributes & STATX_ATTR_AUTOMOUNT);
	if (error != 0 || !may_be_automount || open_known(server, entry->directory) != 0)
		return error;
	int entered = openat(entry->directory->descriptor, entry->name, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (entered < 0)
		return errno;
	if (read_status(entered, "", &status) != 0 || is_same_file(&directory->cached, &status)) {
		close(entered);
		return 0;
	}
	close(directory->descriptor);
	directory->descriptor = entered;
	known_drop_identity(&server->known, directory);
	known_identify(&server->known, directory, &status);
	return 0;
}

/*
 * The node's kernel has allowed the command to open the file, maybe when it was made, or before its
 * mode was changed. This side opens it only now.
 */
static int open_against_mode(const char *link, int flags)
{
	struct stat status;
	if (stat(link, &status) < 0 || chmod(link, (status.st_mode & 07777) | 0600) < 0) {
		errno = EACCES;
		return -1;
	}
	int descriptor = open(link, flags | O_CLOEXEC | O_NONBLOCK);
	int error = errno;
	chmod(link, status.st_mode & 07777);
	errno = error;
	return descriptor;
}

int open_contents(struct server *server, struct file *file, int flags)
{
	char link[64];
	/* The node's kernel handles pipes and devices itself. Only an attacker asks for them here. */
	int error = S_ISREG(file->cached.stx_mode) ? open_known(server, file) : EINVAL;
	if (error == 0)
		error = flags == O_RDONLY ? check_use(&server->shown, file, S_IROTH)
		                          : check_change(&server->shown, file);
	if (error != 0) {
		errno = error;
		return -1;
	}
	int descriptor = open(link_of(file, link), flags | O_CLOEXEC | O_NONBLOCK);
	/* The node's kernel allows root everything, also what a file server forbids here. */
	bool was_allowed = getuid() != 0;
	return descriptor < 0 && errno == EACCES && was_allowed ? open_against_mode(link, flags) : descriptor;
}

int borrow_writer(struct server *server, struct file *file)
{
	return file->writer >= 0 ? file->writer : open_contents(server, file, O_WRONLY);
}

int return_writer(struct server *server, struct file *file, int descriptor, int error)
{
	if (descriptor < 0 || descriptor == file->writer)
		return error;
	file->closed_turn = server->turn;
	return close(descriptor) < 0 && error == 0 ? errno : error;
}
