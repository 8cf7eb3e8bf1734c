/*
 * `dsh-files mount`: the remote filesystem. It mounts the caller's files on a remote node with FUSE, passes the
 * kernel's requests through to the file server (`dsh-files serve`), and returns the responses.
 */
#ifndef DSH_MOUNT_H
#define DSH_MOUNT_H

#include "node/namespace/user-namespace.h"

/*
 * Mounts and serves the remote filesystem, then exits the process when the file server disconnects. All forwarded
 * files become inaccessible at that point. Returns an exit status only if setup fails.
 */
int run_mount(struct caller_ids caller, bool is_for_recipes);

#endif
