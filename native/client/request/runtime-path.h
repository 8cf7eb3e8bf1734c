/* Resolves a path to find out whether it leads through /run or /dev/shm, the runtime directories, of which each node has its own. */
#ifndef DSH_RUNTIME_PATH_H
#define DSH_RUNTIME_PATH_H

#include <limits.h>
#include <stdbool.h>

/* A path that leads through a runtime directory. */
struct runtime_path {
	/* The absolute path, resolved up to where it enters that directory. */
	char entry[PATH_MAX];
	/* The path with all symbolic links resolved. It need not exist. */
	char target[PATH_MAX];
};

/* Returns whether an absolute path begins with a runtime directory. /run/media is forwarded, so it does not count. */
bool is_in_runtime_directory(const char *path);
/* Returns whether a path could reach a runtime directory without a symbolic link. */
bool has_runtime_name(const char *path);
/*
 * Resolves `path`, given the physical working directory `base`. Returns NULL unless it leads through a runtime
 * directory. The next call overwrites the result.
 */
const struct runtime_path *resolve_runtime_path(const char *base, const char *path);
/* Likewise returns the real path of a named pipe, or NULL for any other file and for a descriptor such as /dev/fd/63. */
const char *resolve_named_pipe(const char *base, const char *path);
/* Returns whether a resolved path is a Unix socket, or the directory of a database's socket. */
bool is_socket_address(const char *path);

#endif
