/* Resolves a path to find out whether it leads through /run or /dev/shm, the runtime directories, of which each node has its own. */
#ifndef DSH_RUNTIME_PATH_H
#define DSH_RUNTIME_PATH_H

#include <limits.h>
#include <stdbool.h>

/* A resolved path. */
struct runtime_path {
	/* The absolute path, resolved up to where it enters a runtime directory, or empty. */
	char entry[PATH_MAX];
	/* The path with all symbolic links resolved. It need not exist. */
	char target[PATH_MAX];
};

/* Returns whether an absolute path begins with a runtime directory. /run/media is forwarded, so it does not count. */
bool is_in_runtime_directory(const char *path);
/* Returns whether a path could reach a runtime directory without a symbolic link. */
bool has_runtime_name(const char *path);
/* Returns false if a quick check shows that a path does not lead through a runtime directory. */
bool may_be_runtime_path(const char *path);
/* Resolves `path`, given the physical working directory `base`. Returns whether it leads through a runtime directory. */
bool follow_path(const char *base, const char *path, struct runtime_path *result);

#endif
