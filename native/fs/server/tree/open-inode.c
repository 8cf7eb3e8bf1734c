/* Opens inodes as O_PATH descriptors: through a handle, by name, or as the root of a mount. */
#include "open-inode.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "descriptor-cache.h"
#include "mounts.h"
#include "server/cache/watches.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"

/* Makes the root inode of a mount refer to what is mounted now. Returns 0 or an errno value. */
static int open_root(struct filesystem *fs, struct inode *root, int flags)
{
	struct statx status;
	struct statfs filesystem;
	int descriptor = open_mount(root->mount, flags);
	if (descriptor < 0)
		return errno == ENOENT || errno == ENOTDIR ? ESTALE : errno;
	int error = stat_file(descriptor, "", &status);
	if (error != 0) {
		close(descriptor);
		return error;
	}
	inode_close_descriptor(fs->inodes, &root->descriptor);
	inode_set_descriptor(fs->inodes, &root->descriptor, descriptor);
	if (is_released_when_idle(fs, root))
		fs->descriptors->has_releasable_inodes = true;
	if (is_same_file(&root->status, &status))
		return 0;
	fs->device = device_of(&status);
	root->is_autofs = root->mount->is_automount && fstatfs(descriptor, &filesystem) == 0 &&
	                  filesystem.f_type == AUTOFS_SUPER_MAGIC;
	unwatch_inode(fs, root);
	inode_unhash(fs->inodes, root);
	inode_rehash(fs->inodes, root, &status);
	watch_inode(fs, root);
	return 0;
}

struct inode *get_inode(struct filesystem *fs, uint64_t nodeid)
{
	struct inode *inode = inode_find(fs->inodes, nodeid);
	const struct mount *mount = inode == NULL ? find_mount(fs->server, nodeid) : NULL;
	if (mount == NULL || mount->fs != fs)
		return inode;
	inode = inode_add(fs->inodes, nodeid, &(struct statx){.stx_mode = S_IFDIR});
	inode->mount = mount;
	return inode;
}

/* Opens a name by its path from the nearest open ancestor. */
static int open_by_path(struct filesystem *fs, const struct dentry *entry)
{
	struct inode *inode;
	char path[PATH_MAX];
	size_t at = sizeof path - 1;
	path[at] = '\0';
	do {
		if (entry == NULL) {
			errno = ESTALE;
			return -1;
		}
		size_t length = strlen(entry->name);
		if (length + 1 > at) {
			errno = ENAMETOOLONG;
			return -1;
		}
		at -= length;
		memcpy(path + at, entry->name, length);
		path[--at] = '/';
		inode = entry->directory;
		entry = inode->dentries.first;
	} while (inode->descriptor < 0 && inode->mount == NULL);
	lru_move(inode, &fs->inodes->open_inodes);
	/* O_DIRECTORY triggers an automount, which a plain O_PATH open does not. */
	if (inode->descriptor < 0 && (errno = open_root(fs, inode, O_DIRECTORY)) != 0)
		return -1;
	return openat(inode->descriptor, path + at + 1, O_PATH | O_NOFOLLOW | O_CLOEXEC);
}

/*
 * Opens an inode by the first of its names that works, because one hard link may be in a directory that has been
 * moved or is no longer searchable.
 */
static int open_by_any_name(struct filesystem *fs, const struct inode *inode)
{
	int descriptor = -1;
	errno = ESTALE;
	for (const struct dentry *entry = inode->dentries.first; entry != NULL && descriptor < 0;
	     entry = entry->aliases.next)
		descriptor = open_by_path(fs, entry);
	return descriptor;
}

/* Opens an inode through one of its handles, which follow renames, or else by its path. */
static int reopen(struct filesystem *fs, struct inode *inode)
{
	char link[64];
	const struct handle *handle = inode->handles;
	while (handle != NULL && handle->descriptor < 0)
		handle = handle->next;
	if (handle == NULL)
		return open_by_any_name(fs, inode);
	snprintf(link, sizeof link, "/proc/self/fd/%d", handle->descriptor);
	return open(link, O_PATH | O_CLOEXEC);
}

int open_inode(struct filesystem *fs, struct inode *inode)
{
	struct statx status;
	lru_move(inode, &fs->inodes->open_inodes);
	if (inode->descriptor >= 0)
		return 0;
	evict_descriptors(fs);
	if (inode->mount != NULL)
		return open_root(fs, inode, 0);
	int descriptor = reopen(fs, inode);
	if (descriptor < 0)
		return errno == ENOENT || errno == ENOTDIR ? ESTALE : errno;
	int error = stat_file(descriptor, "", &status);
	if (error == 0 && !is_same_file(&inode->status, &status))
		error = ESTALE;
	if (error != 0) {
		close(descriptor);
		return error;
	}
	inode_set_descriptor(fs->inodes, &inode->descriptor, descriptor);
	if (is_released_when_idle(fs, inode))
		fs->descriptors->has_releasable_inodes = true;
	return 0;
}

int enter_directory(struct filesystem *fs, struct inode *directory)
{
	int error = open_inode(fs, directory);
	bool is_unmounted = directory->is_autofs || directory->status.stx_attributes & STATX_ATTR_AUTOMOUNT;
	return error == 0 && directory->mount != NULL && is_unmounted ? open_root(fs, directory, O_DIRECTORY)
	                                                              : error;
}
