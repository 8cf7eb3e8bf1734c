/*
 * Opens the per-user private directories safely. Their names are predictable and their parents are
 * world-writable, so each one is checked in case another user created it first. No other C file contains these
 * paths. src/installation/private-directory.ts is the TypeScript counterpart.
 */
#ifndef DSH_PRIVATE_DIRECTORY_H
#define DSH_PRIVATE_DIRECTORY_H

#include <limits.h>
#include <sys/types.h>

/* One of the user's private directories. */
enum private_directory_kind {
	/*
	 * The directory /tmp/dsh-UID. For a single-user cluster, it holds the secret key, the daemon's socket
	 * and the programs.
	 */
	PRIVATE_TEMPORARY,
	/* The directory /var/tmp/dsh-UID, for detached jobs, the runtime history, and the cache of file contents. */
	PRIVATE_PERSISTENT,
	/*
	 * The directory of the agent's socket: $XDG_RUNTIME_DIR/dsh if only this user can access
	 * $XDG_RUNTIME_DIR, otherwise /tmp/dsh-UID.
	 */
	PRIVATE_RUNTIME,
};

/* Whether a missing directory is an error or is created. */
enum missing_directory_action { PRIVATE_MUST_EXIST, PRIVATE_CREATE };

/* The result of open_private_directory. */
struct private_directory {
	char path[PATH_MAX];
	/* A one-line error message for the user, set on failure. */
	char problem[2 * PATH_MAX + 128];
};

/*
 * Opens a private directory. If `subdirectory` is not NULL, opens that subdirectory of it instead. Both must be
 * directories rather than symbolic links, belong to this user and have mode 0700. Returns an O_PATH descriptor,
 * which must be closed, or -1 with errno set. After a success, no other user can replace `result->path`.
 */
int open_private_directory(struct private_directory *result, enum private_directory_kind kind,
                           const char *subdirectory, enum missing_directory_action if_missing);

/* The buffer size for format_private_temporary_path. */
enum { PRIVATE_TEMPORARY_PATH_BYTES = 32 };

/*
 * Writes the PRIVATE_TEMPORARY path of `user` to `path` and returns it. The directory is not checked, so use it
 * only to name a mount point.
 */
const char *format_private_temporary_path(uid_t user, char path[PRIVATE_TEMPORARY_PATH_BYTES]);

#endif
