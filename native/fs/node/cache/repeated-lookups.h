/*
 * Answers the lookups that the kernel repeats. Before mkdir(2) fails with EEXIST, the kernel looks the name up again,
 * although it has the dentry, and `mkdir -p` causes that for each directory of a path. So the node repeats the file
 * server's last response for a directory, until the listing shows that its name has changed.
 *
 * That can refuse a name, but never grants one, because a name that seems free is still created by the file server.
 * Other files are left out: the kernel would apply the size in the response to a file that it may be writing.
 *
 * The kernel counts each repetition in the inode's `nlookup` and the file server does not, so FORGET is corrected.
 */
#ifndef DSH_REPEATED_LOOKUPS_H
#define DSH_REPEATED_LOOKUPS_H

#include "directory-cache.h"

/* Remembers the response to a LOOKUP that may be repeated. Call it for each ordered response, on arrival. */
void record_lookup(struct directory_cache *cache, const struct fuse_in_header *request,
                   const struct fuse_out_header *response);
/* Fills in the response to a LOOKUP of the entry, and counts it. Returns false if the file server must respond. */
bool repeat_lookup(struct directory_cache *cache, const struct cached_entry *entry,
                   struct fuse_entry_out *out);
/* Applies a FORGET from a main mount. Returns the part of its count that the file server must be told. */
uint64_t forget_lookups(struct directory_cache *cache, uint64_t nodeid, uint64_t count);

#endif
