/* Repeats the caller's mounts on this node, on first use. */
#ifndef DSH_SUBMOUNTS_H
#define DSH_SUBMOUNTS_H

#include <stdbool.h>

#include "kernel-abi.h"
#include "map.h"
#include "staging.h"

/* The state from which submounts are made. */
struct submounts {
	struct connections *connections;
	struct mounters mounters;
	/* The path table: directories by nodeid. */
	struct map paths;
};

/* Records the directories in a successful response, if it is to a LOOKUP, MKDIR or READDIRPLUS. */
void path_table_record(struct map *paths, const struct fuse_in_header *request, const void *body,
                       size_t length);
/* Responds to a request that serves the staging of a mount. Returns false for all other requests. */
bool try_staging_request(const struct mounters *mounters, const struct connection *connection,
                         const struct fuse_in_header *request);
/*
 * Inspects a successful response. If a LOOKUP has found the root directory of a mount, repeats that mount on this node
 * and delivers the response afterward. Returns false if the caller must deliver the response, which may have changed.
 */
bool defer_until_mounted(struct submounts *submounts, const struct connection *connection,
                         const struct fuse_in_header *request, struct fuse_out_header *response);

#endif
