/* Bind mounts from the caller's and the node's trees. */
#ifndef DSH_BIND_MOUNTS_H
#define DSH_BIND_MOUNTS_H

#include <stdbool.h>

/*
 * Bind-mounts `source` with its submounts. Later mounts propagate from the source, but not to it. Returns false
 * and sets errno on failure.
 */
bool bind_as_slave(const char *source, const char *target);
/* Returns the directory that holds a tree. The path may be relative to the hidden root. */
const char *get_tree_path(const char *tree);
/*
 * Opens an absolute path with O_PATH, resolving the path and its symlinks as if the directory `root` were `/`.
 * Returns a descriptor that must be closed after use, or -1 with errno set.
 */
int open_in_root(const char *root, const char *path);
/*
 * Bind-mounts `path` at `target`, unless it is already mounted there. `path` is resolved in `tree`, which
 * is `caller`, `system`, `node`, or `.` for the hidden root (see mount-namespace.c). Returns 0 or an errno value.
 */
int bind_from_tree(const char *tree, const char *path, const char *target);

#endif
