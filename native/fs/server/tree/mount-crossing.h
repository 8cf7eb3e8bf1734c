/* Resolves a name without waiting for any filesystem that is mounted on it. */
#ifndef DSH_SERVER_MOUNT_CROSSING_H
#define DSH_SERVER_MOUNT_CROSSING_H

#include "mounts.h"
#include "server/inodes/inode.h"

/* Returns the mount at `name` in the open `directory` if the mount table says that it could hang, or NULL. */
struct mount *find_hanging_mount(struct filesystem *fs, const struct inode *directory, const char *name);
/*
 * Looks up `name` in the open `directory`, without accessing any other filesystem that could hang. Returns 0 or
 * an errno value. If the name leads to another filesystem, sets `*mount`, and `*status` may be a placeholder.
 * Otherwise sets `*mount` to NULL.
 */
int stat_entry(struct filesystem *fs, const struct inode *directory, const char *name, struct statx *status,
               struct mount **mount);

#endif
