/* The requests that need no round trip. */
#ifndef DSH_FAST_PATH_H
#define DSH_FAST_PATH_H

#include "remote-fs.h"

/* Completes a request without a round trip if possible. Returns false if it must go to the file server. */
bool try_fast_path(struct remote_fs *fs, struct fuse_in_header *header);

#endif
