/* The local paths of inodes and their entries. */
#ifndef DSH_SERVER_PATHS_H
#define DSH_SERVER_PATHS_H

#include <limits.h>

#include "inode.h"

/* The buffer size for a directory's path plus one name. */
enum { PATH_BYTES = PATH_MAX + NAME_MAX + 2 };

/* A path in /proc/self/fd. Unless the struct is stored, `text` lasts until the end of the full expression. */
struct fd_path {
	char text[32];
};

/*
 * Writes the inode's current path to a buffer of PATH_MAX bytes. Returns false if the file has been removed, in
 * which case the path is its former one.
 */
bool inode_path(const struct inode *inode, char *path);
/*
 * Writes the path of `name` in `directory` to a buffer of PATH_BYTES. Returns false if the directory has been
 * removed or is nested too deeply to have a path.
 */
bool entry_path(const struct inode *directory, const char *name, char *path);
/* Returns the path through which a system call reaches the file of an open inode. */
struct fd_path proc_fd_path(const struct inode *inode);
/* Returns the rest of `path` if it is `directory` or lies below it, and otherwise NULL. */
const char *path_below(const char *path, const char *directory);

#endif
