/* The paths on which the remote node mounts its own directories and files. */
#ifndef DSH_SERVER_MOUNT_POINTS_H
#define DSH_SERVER_MOUNT_POINTS_H

#include "server/inodes/inode.h"
#include "server/runtime/server.h"

/* A synthetic mount point. It is never freed. */
struct mount_point {
	struct mount_point *next;
	char *path;
	_Atomic mode_t mode;
	/* The node-local file to which the path is a symbolic link, or NULL. Nothing is mounted on such a link. */
	char *link_target;
	/*
	 * True if the path is only an ancestor of a mount point. An ancestor is synthesized only if the local
	 * node lacks that directory.
	 */
	atomic_bool is_ancestor;
	atomic_bool is_watched;
	/* The nodeid that the latest lookup returned. */
	_Atomic uint64_t nodeid;
};

/* All synthetic mount points. Workers read them without a lock. */
struct mount_points {
	struct mount_point *_Atomic first;
	/* Whether lookups of watched mount points count, and the path of the first that has, or NULL. */
	atomic_bool is_watching;
	const char *_Atomic entered_path;
};

/*
 * Adds a synthetic mount point, with any ancestor directories that it needs. A synthetic mount point is an
 * empty placeholder on which the remote node mounts a node-local directory or file.
 */
void add_mount_point(struct server *server, const char *path, bool is_directory);
/* Adds a mount point for a directory whose first use the journals must reflect. */
void add_watched_mount_point(struct server *server, const char *path);
/* Makes `path` appear as a symbolic link, with any ancestors that it needs, unless it is synthetic already. */
void add_synthetic_link(struct server *server, const char *path, const char *target);
/* Adds the mount points for the paths that are always node-local, such as /proc. */
void add_default_mount_points(struct server *server);
/* Adds mount points for the system directories that the local node lacks. */
void add_system_mount_points(struct server *server);
/*
 * Returns the synthetic mount point for `name` in `directory`, or NULL. `has_real_directory` says that the
 * local node has a directory of that name. The result is then NULL if the name is only an ancestor of a mount
 * point, because the real directory serves as that ancestor.
 */
struct mount_point *find_mount_point(const struct mount_points *mount_points, const struct inode *directory,
                                     const char *name, bool has_real_directory);
/* Returns true if a lookup of the name would count as the use of a watched mount point. */
bool is_watched_mount_point(const struct mount_points *mount_points, const struct inode *directory,
                            const char *name);
/* Returns the name of the next synthetic mount point in the directory at `path`, or NULL. `*cursor` starts as NULL. */
const char *next_mount_point_name(const struct mount_points *mount_points, const char *path,
                                  const struct mount_point **cursor);

#endif
