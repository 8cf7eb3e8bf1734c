/*
 * The per-user directories. Their names are predictable and their parents world-writable, so another user may
 * have created them first. No other C file spells these paths; src/system/private-directory.ts is the counterpart.
 */
#ifndef DSH_OWN_DIRECTORY_H
#define DSH_OWN_DIRECTORY_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

enum own_kind {
	/* /tmp/dsh-UID: a single-user cluster with its key, socket and programs. */
	OWN_TEMPORARY,
	/* /var/tmp/dsh-UID: detached jobs, and the cache of file contents. */
	OWN_PERSISTENT,
	/* The agent's socket: $XDG_RUNTIME_DIR/dsh if $XDG_RUNTIME_DIR is private, otherwise OWN_TEMPORARY. */
	OWN_RUNTIME,
};

enum own_access { OWN_EXISTING, OWN_CREATE };

struct own_directory {
	char path[PATH_MAX];
	/* After a failure: one line for the user. */
	char problem[2 * PATH_MAX + 128];
};

/*
 * Opens a per-user directory, or its `subdirectory` unless that is NULL. Each must be a directory rather than a
 * symbolic link, belong to this user and have mode 0700. Returns an O_PATH descriptor, or -1 with errno set.
 * After a success, no other user can replace `own->path`.
 */
int open_own_directory(struct own_directory *own, enum own_kind kind, const char *subdirectory,
                       enum own_access access);

enum { OWN_NAME_BYTES = 32 };

/* Returns the path of OWN_TEMPORARY for `user`, unchecked. Use it only to name a mount point. */
const char *name_temporary_directory(uid_t user, char path[OWN_NAME_BYTES]);
/* Returns whether `path` is the OWN_TEMPORARY of any user. */
bool is_temporary_directory(const char *path);

#endif
