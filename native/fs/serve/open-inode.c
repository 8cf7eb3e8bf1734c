/* Opens the inodes in the inode table, as O_PATH descriptors or for reading and writing. */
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

const char *proc_fd_path(const struct inode *inode, char link[64])
{
	snprintf(link, 64, "/proc/self/fd/%d", inode->descriptor);
	return link;
}

int stat_file(int directory, const char *name, struct statx *status)
{
	int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | (name[0] == '\0' ? AT_EMPTY_PATH : 0);
	return statx(directory, name, flags, STATX_BASIC_STATS | STATX_BTIME | STATX_MNT_ID, status) < 0
	               ? errno
	               : 0;
}

/* Returns an eighth of the user's inotify watch limit, leaving the rest for other programs. */
static size_t read_watch_budget(void)
{
	unsigned limit = 8192;
	FILE *stream = fopen("/proc/sys/fs/inotify/max_user_watches", "re");
	if (stream != NULL && fscanf(stream, "%u", &limit) != 1)
		limit = 8192;
	if (stream != NULL)
		fclose(stream);
	return limit / 8;
}

bool open_root(struct server *server, const char *path)
{
	struct statx status;
	/*
	 * inotify_init1 may fail, because some systems allow only 128 inotify instances per user. The file
	 * server then runs without inotify, and does not let the remote kernel cache anything.
	 */
	server->inodes.inotify = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	server->watches_max = read_watch_budget();
	server->mount_table = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
	if (pipe2(server->fsync_pipe, O_CLOEXEC) < 0)
		return false;
	/* O_DIRECTORY triggers an automount, which a plain O_PATH open does not. */
	int descriptor = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (descriptor < 0 && errno == ENOTDIR)
		descriptor = open(path, O_PATH | O_CLOEXEC);
	if (descriptor < 0 || stat_file(descriptor, "", &status) != 0)
		return false;
	struct statfs filesystem;
	server->is_automounter =
		fstatfs(descriptor, &filesystem) == 0 && filesystem.f_type == AUTOFS_SUPER_MAGIC;
	struct inode *root = inode_add(&server->inodes, &status);
	root->nlookup = 1;
	inode_set_descriptor(&server->inodes, &root->descriptor, descriptor);
	return true;
}

/* Opens an inode by its path from the nearest open ancestor. */
static int open_by_path(const struct inode *inode)
{
	char path[PATH_MAX];
	size_t at = sizeof path - 1;
	path[at] = '\0';
	do {
		if (inode->dentries == NULL) {
			errno = ESTALE;
			return -1;
		}
		size_t length = strlen(inode->dentries->name);
		if (length + 1 > at) {
			errno = ENAMETOOLONG;
			return -1;
		}
		at -= length;
		memcpy(path + at, inode->dentries->name, length);
		path[--at] = '/';
		inode = inode->dentries->directory;
	} while (inode->descriptor < 0);
	return openat(inode->descriptor, path + at + 1, O_PATH | O_NOFOLLOW | O_CLOEXEC);
}

int open_inode(struct server *server, struct inode *inode)
{
	struct statx status;
	lru_move(inode, &server->inodes.open_inodes);
	if (inode->descriptor >= 0)
		return 0;
	evict_descriptors(server);
	int descriptor = open_by_path(inode);
	if (descriptor < 0)
		return errno == ENOENT || errno == ENOTDIR ? ESTALE : errno;
	int error = stat_file(descriptor, "", &status);
	if (error == 0 && !is_same_file(&inode->cached_attributes, &status))
		error = ESTALE;
	if (error != 0) {
		close(descriptor);
		return error;
	}
	inode_set_descriptor(&server->inodes, &inode->descriptor, descriptor);
	return 0;
}

int enter_directory(struct server *server, struct inode *directory)
{
	struct statx status;
	int error = open_inode(server, directory);
	const struct dentry *entry = directory->dentries;
	bool may_be_automount = server->is_worker && entry != NULL &&
	                        (server->is_automounter ||
	                         directory->cached_attributes.stx_attributes & STATX_ATTR_AUTOMOUNT);
	if (error != 0 || !may_be_automount || open_inode(server, entry->directory) != 0)
		return error;
	int entered = openat(entry->directory->descriptor, entry->name, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (entered < 0)
		return errno;
	if (stat_file(entered, "", &status) != 0 || is_same_file(&directory->cached_attributes, &status)) {
		close(entered);
		return 0;
	}
	close(directory->descriptor);
	directory->descriptor = entered;
	inode_unhash(&server->inodes, directory);
	inode_rehash(&server->inodes, directory, &status);
	return 0;
}

/*
 * Opens a file whose mode forbids the access, by changing the mode temporarily. This is needed because the file
 * server opens a file only when data is read or written, which is later than the remote process's open(2). The
 * mode may deny the access by then, for example because the process created the file read-only, or called
 * chmod(2) after opening it.
 */
static int open_overriding_mode(const char *link, int flags)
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

int open_contents(struct server *server, struct inode *inode, int flags)
{
	char link[64];
	/* The remote kernel handles FIFOs and devices itself, so only an attacker would request them. */
	int error = S_ISREG(inode->cached_attributes.stx_mode) ? open_inode(server, inode) : EINVAL;
	if (error == 0)
		error = flags == O_RDONLY ? check_restrictions_if_root(&server->policy, inode, S_IROTH)
		                          : check_write(&server->policy, inode);
	if (error != 0) {
		errno = error;
		return -1;
	}
	int descriptor = open(proc_fd_path(inode, link), flags | O_CLOEXEC | O_NONBLOCK);
	/*
	 * Never override the mode for the root user. The remote kernel lets root open any file, so an override
	 * could grant an access that an NFS server denies.
	 */
	bool may_override_mode = getuid() != 0;
	return descriptor < 0 && errno == EACCES && may_override_mode ? open_overriding_mode(link, flags)
	                                                              : descriptor;
}

int acquire_write_descriptor(struct server *server, struct inode *inode)
{
	return inode->write_descriptor >= 0 ? inode->write_descriptor
	                                    : open_contents(server, inode, O_WRONLY);
}

int release_write_descriptor(struct server *server, struct inode *inode, int descriptor, int error)
{
	if (descriptor < 0 || descriptor == inode->write_descriptor)
		return error;
	inode->close_epoch = server->epoch;
	return close(descriptor) < 0 && error == 0 ? errno : error;
}
