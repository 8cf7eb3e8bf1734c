/* Resolves names to inodes, and serves the synthetic mount points (tree/mount-points.h). */
#ifndef DSH_SERVER_LOOKUP_H
#define DSH_SERVER_LOOKUP_H

#include "request.h"

/* Handles any request that addresses a synthetic mount point. The last two are the arguments of LOOKUP and READDIR. */
int handle_mount_point_request(struct filesystem *fs, struct request *request, const char *name,
                               const struct fuse_read_in *read_in);
/* Resolves a name, fills in `out` and increments the inode's lookup count. Returns 0 or an errno value. */
int lookup_entry(struct filesystem *fs, struct inode *directory, const char *name,
                 struct fuse_entry_out *out);
/* Handles LOOKUP. */
int do_lookup(struct filesystem *fs, struct request *request, const char *name);

#endif
