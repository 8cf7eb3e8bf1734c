/* Detects the names that lead to another filesystem, and registers their mounts. */
#include "mount-crossing.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "mounts.h"
#include "server/inodes/file-status.h"
#include "server/inodes/paths.h"

static bool has_name(const char *path, const char *name)
{
	return strcmp(strrchr(path, '/') + 1, name) == 0;
}

/* Returns false if no mount that could hang has this name, which saves computing the path of most lookups. */
static bool may_be_listed(struct server *server, const char *name)
{
	pthread_mutex_lock(&server->lock);
	const struct mount_table_entry *entry = server->mounts->table;
	while (entry != NULL && !(entry->may_hang && has_name(entry->path, name)))
		entry = entry->next;
	pthread_mutex_unlock(&server->lock);
	return entry != NULL;
}

/* Returns the mount at `path` if it could hang, judging only by the mount table. Otherwise returns NULL. */
static struct mount *find_listed_mount(struct server *server, char *path, bool is_automount)
{
	const struct mount_table_entry *top = NULL;
	pthread_mutex_lock(&server->lock);
	for (const struct mount_table_entry *each = server->mounts->table; each != NULL; each = each->next)
		if (strcmp(each->path, path) == 0) {
			top = top == NULL ? each : top;
			is_automount = is_automount || each->is_autofs;
		}
	for (const struct mount *each = server->mounts->first; each != NULL; each = each->next)
		is_automount = is_automount ||
		               is_same_mount(each, &(struct mount){.path = path, .is_automount = true});
	struct mount *mount = NULL;
	/* Any other mount may be a single file, which only statx(2) can tell. */
	if (top != NULL && (is_automount || (top->may_hang && top->is_whole_filesystem)))
		mount = register_mount(server, (struct mount){.path = path,
		                                              .device = top->device,
		                                              .id = top->id,
		                                              .is_automount = is_automount});
	pthread_mutex_unlock(&server->lock);
	return mount;
}

struct mount *find_hanging_mount(struct filesystem *fs, const struct inode *directory, const char *name)
{
	char path[PATH_BYTES];
	if (!may_be_listed(fs->server, name) || !entry_path(directory, name, path))
		return NULL;
	/*
	 * Renaming an ancestor of a mount point changes the table without notice. Check for that where the result is
	 * going to be cached, which also makes the check rare.
	 */
	if (directory->watch.id >= 0)
		read_mount_table(fs->server);
	return find_listed_mount(fs->server, path, directory->is_autofs);
}

static bool may_device_hang(struct server *server, dev_t device)
{
	pthread_mutex_lock(&server->lock);
	const struct mount_table_entry *entry = server->mounts->table;
	while (entry != NULL && !(entry->may_hang && entry->device == device))
		entry = entry->next;
	pthread_mutex_unlock(&server->lock);
	return entry != NULL;
}

/*
 * Returns true for pseudo-filesystems such as procfs, which are recognized by their size of 0 blocks. The
 * filesystem types listed below may report that size too, but they hold ordinary files.
 */
static bool is_pseudo_filesystem(const struct statfs *status)
{
	switch (status->f_type) {
	case TMPFS_MAGIC:
	case RAMFS_MAGIC:
	case AUTOFS_SUPER_MAGIC:
	case FUSE_SUPER_MAGIC:
		return false;
	default:
		return status->f_blocks == 0;
	}
}

/*
 * Rejects `name` if it is the mount point of a pseudo-filesystem, because files such as /proc/self/mem would
 * let the remote node control this process.
 */
static int reject_pseudo_filesystem(const struct inode *directory, const char *name,
                                    const struct statx *status)
{
	struct statfs filesystem;
	if (device_of(status) == device_of(&directory->status))
		return 0;
	int descriptor = openat(directory->descriptor, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	int error = descriptor < 0 || fstatfs(descriptor, &filesystem) < 0 ? errno : 0;
	if (descriptor >= 0)
		close(descriptor);
	return error == 0 && is_pseudo_filesystem(&filesystem) ? EACCES : error;
}

static int cross_into(struct server *server, const struct inode *directory, const char *name,
                      struct mount wanted, struct mount **mount)
{
	char path[PATH_BYTES];
	if (!entry_path(directory, name, path))
		return ENAMETOOLONG;
	wanted.path = path;
	pthread_mutex_lock(&server->lock);
	*mount = register_mount(server, wanted);
	pthread_mutex_unlock(&server->lock);
	return 0;
}

int stat_entry(struct filesystem *fs, const struct inode *directory, const char *name, struct statx *status,
               struct mount **mount)
{
	*mount = find_hanging_mount(fs, directory, name);
	if (*mount != NULL) {
		*status = (struct statx){.stx_ino = FUSE_ROOT_ID, .stx_mode = S_IFDIR | 0755, .stx_nlink = 2};
		return 0;
	}
	/* A watched directory is local, so its cached attributes are current, and those of a mount will do. */
	int error = stat_file_with_flags(directory->descriptor, name,
	                                 directory->watch.id >= 0 ? AT_STATX_DONT_SYNC : 0, status);
	if (error != 0)
		return error;
	struct mount wanted = {
		.device = device_of(status),
		.id = mount_id_of(status),
		.is_automount = directory->is_autofs || status->stx_attributes & STATX_ATTR_AUTOMOUNT,
	};
	if (wanted.device == device_of(&directory->status) && wanted.id == mount_id_of(&directory->status) &&
	    !wanted.is_automount)
		return 0;
	/* overlayfs gives each layer's files a device of their own. */
	if (wanted.id != 0 && wanted.id == mount_id_of(&directory->status) && !S_ISDIR(status->stx_mode))
		return 0;
	if (!wanted.is_automount && !may_device_hang(fs->server, wanted.device))
		error = reject_pseudo_filesystem(directory, name, status);
	if (error != 0 || !S_ISDIR(status->stx_mode))
		return error;
	return cross_into(fs->server, directory, name, wanted, mount);
}
