/*
 * Holds a request that would destroy data until the command's earlier redirected output is in its file, and fails
 * it if that output is lost. No other layer sees a request while it is held.
 */
#ifndef DSH_HELD_REQUESTS_H
#define DSH_HELD_REQUESTS_H

#include "remote-fs.h"

/* Returns true if the request must wait, and has been copied. */
bool try_hold_request(struct remote_fs *fs, const struct fuse_in_header *header);
/* Fails the requests that must not run. Returns the next that may run now, which the caller frees, or NULL. */
struct fuse_in_header *release_held_request(struct remote_fs *fs);

#endif
