/*
 * Tracks where the directory tree crosses from one filesystem into another. The worker that looks up a mount
 * point must not wait for the mounted filesystem, so it only registers the mount and returns a nodeid for its
 * root. The mounted filesystem's own worker opens that root when a request uses it.
 *
 * Mounts and unmounts are detected by comparing each reading of the mount table with the previous one.
 */
#include "mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "memory.h"
#include "mount-kind.h"
#include "server/cache/event-queue.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/inodes/paths.h"
#include "server/runtime/output.h"

bool is_same_mount(const struct mount *mount, const struct mount *wanted)
{
	if (mount->is_unmounted || mount->is_automount != wanted->is_automount)
		return false;
	/* An automount point comes and goes with different devices, and Linux before 5.8 reports no mount IDs. */
	bool needs_path = mount->is_automount || mount->id == 0;
	return (mount->is_automount || (mount->device == wanted->device && mount->id == wanted->id)) &&
	       (!needs_path || strcmp(mount->path, wanted->path) == 0);
}

struct mount *register_mount(struct server *server, struct mount wanted)
{
	struct mount *mount = server->mounts->first;
	for (; mount != NULL && !is_same_mount(mount, &wanted); mount = mount->next)
		if (!mount->is_unmounted && !mount->is_automount && !wanted.is_automount &&
		    mount->device == wanted.device)
			wanted.fs = mount->fs;
	if (mount == NULL) {
		mount = copy_bytes(&wanted, sizeof wanted);
		mount->fs = wanted.fs != NULL ? wanted.fs : add_filesystem(server);
		mount->nodeid = ++mount->fs->inodes->last_nodeid;
		mount->next = server->mounts->first;
		server->mounts->first = mount;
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

const struct mount *find_mount(struct server *server, uint64_t nodeid)
{
	pthread_mutex_lock(&server->lock);
	const struct mount *mount = server->mounts->first;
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
	queue_path_event(server->mounts, mount->path, PATH_REMOUNTED);
	const struct mount *other = server->mounts->first;
	while (other != NULL && (other->fs != mount->fs || other->is_unmounted))
		other = other->next;
	if (other == NULL)
		send_message(server->output, MESSAGE_UNMOUNTED, &mount->fs->number, sizeof mount->fs->number,
		             NULL, 0);
}

/* Retires the mounts that depended on a removed entry of the mount table. The caller must hold the lock. */
static void retire_mounts(struct server *server, const struct mount_table_entry *removed)
{
	/* A mount that is still listed has only moved, along with a renamed ancestor. */
	for (const struct mount_table_entry *each = server->mounts->table; each != NULL; each = each->next)
		if (each->id == removed->id && each->device == removed->device)
			return;
	for (struct mount *each = server->mounts->first; each != NULL; each = each->next) {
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
	for (struct mount *each = fs->server->mounts->first; each != NULL; each = each->next)
		if (each->fs == fs)
			retire_mount(fs->server, each);
}

void queue_path_event(struct mounts *mounts, const char *path, uint32_t event)
{
	for (const struct mount *each = mounts->first; each != NULL; each = each->next) {
		const char *rest = each->is_unmounted ? NULL : path_below(path, each->path);
		/* Without watches, the remote kernel caches no names. */
		if (rest != NULL && rest[0] != '\0' && each->fs->events->watch_count > 0)
			queue_event(each->fs, (int)(each->nodeid & INT32_MAX), event, rest);
	}
}

/* Decodes the octal escapes that mountinfo uses for spaces and other special characters. */
static void unescape(char *text)
{
	char *to = text;
	for (unsigned code; *text != '\0'; to += 1) {
		bool is_escape = *text == '\\' && sscanf(text + 1, "%3o", &code) == 1;
		*to = is_escape ? (char)code : *text;
		text += is_escape ? 4 : 1;
	}
	*to = '\0';
}

static void prepend_entry(struct mount_table_entry **entries, const char *line)
{
	char root[PATH_MAX], path[PATH_MAX];
	unsigned id, device_major, device_minor;
	if (sscanf(line, "%u %*u %u:%u %4095s %4095s", &id, &device_major, &device_minor, root, path) != 5)
		return;
	unescape(path);
	struct mount_table_entry *entry = allocate(1, sizeof *entry + strlen(path) + 1);
	entry->id = id;
	entry->device = makedev(device_major, device_minor);
	entry->is_autofs = strstr(line, " - autofs ") != NULL;
	entry->may_hang = entry->is_autofs || mount_kind_of_entry(line) != MOUNT_LOCAL;
	entry->is_whole_filesystem = strcmp(root, "/") == 0;
	strcpy(entry->path, path);
	entry->next = *entries;
	*entries = entry;
}

static bool contains(const struct mount_table_entry *each, const struct mount_table_entry *entry)
{
	while (each != NULL && (each->id != entry->id || each->device != entry->device ||
	                        strcmp(each->path, entry->path) != 0))
		each = each->next;
	return each != NULL;
}

void read_mount_table(struct server *server)
{
	FILE *mountinfo = fopen("/proc/self/mountinfo", "re");
	if (mountinfo == NULL)
		return;
	pthread_mutex_lock(&server->lock);
	/* The latest mount comes first, so that the first match for a path is the visible one. */
	struct mount_table_entry *current = NULL;
	char *line = NULL;
	for (size_t capacity = 0; getline(&line, &capacity, mountinfo) > 0;)
		prepend_entry(&current, line);
	free(line);
	fclose(mountinfo);
	struct mount_table_entry *old = server->mounts->table;
	server->mounts->table = current;
	for (const struct mount_table_entry *each = current; each != NULL; each = each->next)
		if (!contains(old, each))
			queue_path_event(server->mounts, each->path, PATH_REMOUNTED);
	for (struct mount_table_entry *next; old != NULL; old = next) {
		next = old->next;
		if (!contains(current, old)) {
			retire_mounts(server, old);
			queue_path_event(server->mounts, old->path, PATH_REMOUNTED);
		}
		free(old);
	}
	pthread_mutex_unlock(&server->lock);
}
