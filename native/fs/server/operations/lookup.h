/* Resolves names to inodes. */
#ifndef DSH_SERVER_LOOKUP_H
#define DSH_SERVER_LOOKUP_H

#include "request.h"

/* Resolves a name, fills in `out` and increments the inode's lookup count. Returns 0 or an errno value. */
int lookup_entry(struct filesystem *fs, struct inode *directory, const char *name,
                 struct fuse_entry_out *out);
/* Handles LOOKUP. */
int do_lookup(struct filesystem *fs, struct request *request, const char *name);

#endif
