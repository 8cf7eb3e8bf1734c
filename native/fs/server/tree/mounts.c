/*
 * Tracks where the directory tree crosses from one filesystem into another. The worker that looks up a mount
 * point must not wait for the mounted filesystem, so it only registers the mount and returns a nodeid for its
 * root. The mounted filesystem's own worker opens that root when a request uses it.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kernel-abi.h"
#include "memory.h"
#include "server/operations/request.h"

static bool is_same_mount(const struct mount *mount, const struct mount *wanted)
{
	if (mount->is_unmounted || mount->is_automount != wanted->is_automount)
		return false;
	/* An automount point comes and goes with different devices, and Linux before 5.8 reports no mount IDs. */
	bool needs_path = mount->is_automount || mount->id == 0;
	return (mount->is_automount || (mount->device == wanted->device && mount->id == wanted->id)) &&
	       (!needs_path || strcmp(mount->path, wanted->path) == 0);
}

/* Returns the registered mount that matches `wanted`, adding it if necessary. The caller must hold the lock. */
static struct mount *register_mount(struct server *server, struct mount wanted)
{
	struct mount *mount = server->mounts;
	for (; mount != NULL && !is_same_mount(mount, &wanted); mount = mount->next)
		if (!mount->is_unmounted && !mount->is_automount && !wanted.is_automount &&
		    mount->device == wanted.device)
			wanted.fs = mount->fs;
	if (mount == NULL) {
		mount = allocate(1, sizeof *mount);
		*mount = wanted;
		mount->fs = wanted.fs != NULL ? wanted.fs : add_filesystem(server);
		mount->nodeid = ++mount->fs->inodes.last_nodeid;
		mount->next = server->mounts;
		server->mounts = mount;
	} else {
		/* An ancestor of the mount point may have been renamed. */
		free(mount->path);
	}
	mount->path = copy_string(wanted.path);
	return mount;
}

int add_root_mount(struct server *server)
{
	struct statx status;
	int error = stat_file(AT_FDCWD, "/", &status);
	if (error == 0)
		register_mount(server, (struct mount){.path = "/",
		                                      .is_looked_up = true,
		                                      .device = device_of(&status),
		                                      .id = mount_id_of(&status)});
	return error;
}

int lookup_media_directory(struct filesystem *fs, struct fuse_entry_out *out)
{
	struct statx status;
	/* Without a mount ID, it is identified by its path, and never mistaken for the mount that contains it. */
	struct mount wanted = {.path = "/run/media", .is_looked_up = true};
	if (stat_file_with_flags(AT_FDCWD, wanted.path, AT_STATX_DONT_SYNC, &status) != 0 ||
	    !S_ISDIR(status.stx_mode))
		return ENOENT;
	wanted.device = device_of(&status);
	pthread_mutex_lock(&fs->server->lock);
	uint64_t nodeid = register_mount(fs->server, wanted)->nodeid;
	pthread_mutex_unlock(&fs->server->lock);
	*out = (struct fuse_entry_out){.nodeid = nodeid, .entry_valid = FOREVER_SECONDS};
	to_fuse_attributes(fs, NULL, &status, &out->attr);
	out->attr.rdev = MOUNT_ROOT_RDEV;
	return 0;
}

static bool has_name(const char *path, const char *name)
{
	return strcmp(strrchr(path, '/') + 1, name) == 0;
}

/* Returns false if no mount that could hang has this name, which saves computing the path of most lookups. */
static bool may_be_listed(struct server *server, const char *name)
{
	pthread_mutex_lock(&server->lock);
	const struct mount_table_entry *entry = server->mount_table;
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
	for (const struct mount_table_entry *each = server->mount_table; each != NULL; each = each->next)
		if (strcmp(each->path, path) == 0) {
			top = top == NULL ? each : top;
			is_automount = is_automount || each->is_autofs;
		}
	for (const struct mount *each = server->mounts; each != NULL; each = each->next)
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
	if (directory->watch >= 0)
		read_mount_table(fs->server);
	return find_listed_mount(fs->server, path, directory->is_autofs);
}

static bool may_device_hang(struct server *server, dev_t device)
{
	pthread_mutex_lock(&server->lock);
	const struct mount_table_entry *entry = server->mount_table;
	while (entry != NULL && !(entry->may_hang && entry->device == device))
		entry = entry->next;
	pthread_mutex_unlock(&server->lock);
	return entry != NULL;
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
	                                 directory->watch >= 0 ? AT_STATX_DONT_SYNC : 0, status);
	if (error != 0)
		return error;
	struct mount wanted = {
		.device = device_of(status),
		.id = mount_id_of(status),
		.is_automount = directory->is_autofs || status->stx_attributes & STATX_ATTR_AUTOMOUNT,
	};
	if (wanted.device == device_of(&directory->cached_attributes) &&
	    wanted.id == mount_id_of(&directory->cached_attributes) && !wanted.is_automount)
		return 0;
	/* overlayfs gives each layer's files a device of their own. */
	if (wanted.id != 0 && wanted.id == mount_id_of(&directory->cached_attributes) &&
	    !S_ISDIR(status->stx_mode))
		return 0;
	if (!wanted.is_automount && !may_device_hang(fs->server, wanted.device))
		error = reject_pseudo_filesystem(directory, name, status);
	if (error != 0 || !S_ISDIR(status->stx_mode))
		return error;
	return cross_into(fs->server, directory, name, wanted, mount);
}

const struct mount *find_mount(struct server *server, uint64_t nodeid)
{
	pthread_mutex_lock(&server->lock);
	const struct mount *mount = server->mounts;
	while (mount != NULL && (mount->nodeid != nodeid || !mount->is_looked_up))
		mount = mount->next;
	pthread_mutex_unlock(&server->lock);
	return mount;
}

int open_mount(const struct mount *mount, int flags)
{
	char path[PATH_BYTES], opened_path[PATH_MAX];
	pthread_mutex_lock(&mount->fs->server->lock);
	strcpy(path, mount->is_unmounted ? "" : mount->path);
	pthread_mutex_unlock(&mount->fs->server->lock);
	struct inode opened = {.descriptor = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC | flags)};
	if (opened.descriptor < 0)
		return -1;
	/*
	 * The remote node may have replaced an ancestor with a symlink to a protected directory. The result is
	 * ignored, because some filesystems report a link count of 0 for their root directory.
	 */
	inode_path(&opened, opened_path);
	if (strcmp(opened_path, path) == 0)
		return opened.descriptor;
	close(opened.descriptor);
	errno = ESTALE;
	return -1;
}

/* Makes the next lookup of the mount point register a new mount, because Linux reuses devices and mount IDs. */
static void retire_mount(struct server *server, struct mount *mount)
{
	if (mount->is_unmounted || mount->nodeid == ROOT_NODEID)
		return;
	mount->is_unmounted = true;
	queue_path_event(server, mount->path, PATH_REMOUNTED);
	const struct mount *other = server->mounts;
	while (other != NULL && (other->fs != mount->fs || other->is_unmounted))
		other = other->next;
	if (other == NULL)
		wire_send(&server->wire, MESSAGE_UNMOUNTED, &mount->fs->number, sizeof mount->fs->number,
		          NULL, 0);
}

void retire_mounts(struct server *server, const struct mount_table_entry *removed)
{
	/* A mount that is still listed has only moved, along with a renamed ancestor. */
	for (const struct mount_table_entry *each = server->mount_table; each != NULL; each = each->next)
		if (each->id == removed->id && each->device == removed->device)
			return;
	for (struct mount *each = server->mounts; each != NULL; each = each->next) {
		const char *rest = path_below(each->path, removed->path);
		bool is_removed = each->is_automount
		                          ? rest != NULL && (rest[0] != '\0' || removed->is_autofs)
		                          : each->id == removed->id || (each->id == 0 && rest != NULL);
		if (is_removed)
			retire_mount(server, each);
	}
}

void retire_filesystem(struct filesystem *fs)
{
	for (struct mount *each = fs->server->mounts; each != NULL; each = each->next)
		if (each->fs == fs)
			retire_mount(fs->server, each);
}

void queue_path_event(struct server *server, const char *path, uint32_t event)
{
	for (const struct mount *each = server->mounts; each != NULL; each = each->next) {
		const char *rest = each->is_unmounted ? NULL : path_below(path, each->path);
		/* Without watches, the remote kernel caches no names. */
		if (rest != NULL && rest[0] != '\0' && each->fs->mailbox.watch_count > 0)
			queue_event(each->fs, (int)(each->nodeid & INT32_MAX), event, rest);
	}
}
