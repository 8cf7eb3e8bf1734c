/* Queries of the directory cache (directory-cache.h) for the kernel's requests. */
#ifndef DSH_DIRECTORY_REQUESTS_H
#define DSH_DIRECTORY_REQUESTS_H

#include "directory-cache.h"

/*
 * Returns the response to a LOOKUP or READDIRPLUS, which the caller must deliver and free. Returns NULL on a miss,
 * after requesting the directory's listing if that is worthwhile. May then reduce the size of a READDIRPLUS.
 */
struct fuse_out_header *query_directory_cache(struct directory_cache *cache, struct fuse_in_header *header);

#endif
