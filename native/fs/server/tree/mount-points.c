/*
 * Synthetic mount points: empty directories and files on which the remote node mounts node-local paths such as
 * /proc. A synthetic mount point exists whatever the local node has at the same path. Local changes never
 * invalidate it, because an invalidation would detach the mount.
 *
 * The file server sees nothing of what happens below a mount point. But as long as the kernel may not cache the mount
 * point's name, no process can get there without a lookup. So a "watched" mount point is uncached until its first use.
 */
#include "mount-points.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "constants.generated.h"
#include "memory.h"
#include "mounts.h"
#include "private-directory.h"
#include "server/cache/event-queue.h"
#include "server/inodes/file-status.h"
#include "server/inodes/paths.h"

static const char *last_component(const char *path)
{
	return strrchr(path, '/') + 1;
}

static void insert_mount_point(struct mount_points *mount_points, const char *path, mode_t mode,
                               bool is_ancestor, const char *link_target)
{
	struct mount_point *mount_point = mount_points->first;
	while (mount_point != NULL && strcmp(mount_point->path, path) != 0)
		mount_point = mount_point->next;
	if (mount_point == NULL) {
		mount_point = allocate(1, sizeof *mount_point);
		*mount_point = (struct mount_point){
			.next = mount_points->first,
			.path = copy_string(path),
			.mode = mode,
			.link_target = link_target != NULL ? copy_string(link_target) : NULL,
			.is_ancestor = is_ancestor};
		mount_points->first = mount_point;
	} else if (mount_point->is_ancestor && link_target == NULL) {
		mount_point->mode = mode;
		mount_point->is_ancestor = is_ancestor;
	}
}

static void insert_ancestors(struct mount_points *mount_points, const char *path)
{
	char prefix[PATH_MAX];
	for (const char *end = strchr(path + 1, '/'); end != NULL; end = strchr(end + 1, '/')) {
		snprintf(prefix, sizeof prefix, "%.*s", (int)(end - path), path);
		insert_mount_point(mount_points, prefix, S_IFDIR | 0755, true, NULL);
	}
}

void add_mount_point(struct server *server, const char *path, bool is_directory)
{
	pthread_mutex_lock(&server->lock);
	insert_ancestors(server->mount_points, path);
	insert_mount_point(server->mount_points, path, is_directory ? S_IFDIR | 0755 : S_IFREG | 0644, false,
	                   NULL);
	queue_path_event(server->mounts, path, PATH_COVERED);
	pthread_mutex_unlock(&server->lock);
}

void add_watched_mount_point(struct server *server, const char *path)
{
	add_mount_point(server, path, true);
	for (struct mount_point *each = server->mount_points->first; each != NULL; each = each->next)
		if (strcmp(each->path, path) == 0)
			each->is_watched = true;
}

void add_synthetic_link(struct server *server, const char *path, const char *target)
{
	pthread_mutex_lock(&server->lock);
	insert_ancestors(server->mount_points, path);
	insert_mount_point(server->mount_points, path, S_IFLNK | 0777, false, target);
	queue_path_event(server->mounts, path, PATH_COVERED);
	pthread_mutex_unlock(&server->lock);
}

void add_default_mount_points(struct server *server)
{
	static const char *const paths[] = {"/proc", "/sys", "/dev", "/run", "/.dsh"};
	char private_directory[PRIVATE_TEMPORARY_PATH_BYTES];
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i += 1)
		add_mount_point(server, paths[i], true);
	/* The user's private temporary directory, which holds dsh's sockets. */
	add_mount_point(server, format_private_temporary_path(getuid(), private_directory), true);
}

void add_system_mount_points(struct server *server)
{
	char path[64];
	struct statx status;
	for (const char *const *name = system_directories; *name != NULL; name += 1) {
		snprintf(path, sizeof path, "/%s", *name);
		/* This touches only the root directory, without which no command could run anyway. */
		if (stat_file_with_flags(AT_FDCWD, path, AT_STATX_DONT_SYNC, &status) == ENOENT)
			add_mount_point(server, path, true);
	}
}

struct mount_point *find_mount_point(const struct mount_points *mount_points, const struct inode *directory,
                                     const char *name, bool has_real_directory)
{
	char path[PATH_MAX] = "";
	/* Entries are only ever added at the front, so the rest of the list can be read without the lock. */
	for (struct mount_point *mount_point = mount_points->first; mount_point != NULL;
	     mount_point = mount_point->next) {
		const char *last = last_component(mount_point->path);
		if (strcmp(last, name) != 0 || (mount_point->is_ancestor && has_real_directory))
			continue;
		if (path[0] == '\0' && directory->mount_point != NULL)
			strcpy(path, directory->mount_point->path);
		else if (path[0] == '\0' && !inode_path(directory, path))
			return NULL;
		size_t length = strcmp(path, "/") == 0 ? 0 : strlen(path);
		if (strncmp(mount_point->path, path, length) == 0 && mount_point->path + length + 1 == last)
			return mount_point;
	}
	return NULL;
}

bool is_watched_mount_point(const struct mount_points *mount_points, const struct inode *directory,
                            const char *name)
{
	const struct mount_point *mount_point = find_mount_point(mount_points, directory, name, false);
	return mount_point != NULL && mount_point->is_watched;
}

const char *next_mount_point_name(const struct mount_points *mount_points, const char *path,
                                  const struct mount_point **cursor)
{
	while ((*cursor = *cursor == NULL ? mount_points->first : (*cursor)->next) != NULL) {
		const char *rest = path_below((*cursor)->path, path);
		if (rest != NULL && rest + 1 == last_component((*cursor)->path))
			return rest + 1;
	}
	return NULL;
}
