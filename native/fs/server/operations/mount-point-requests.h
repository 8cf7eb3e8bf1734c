/* The handlers for synthetic mount points (tree/mount-points.h), which have no local file. */
#ifndef DSH_SERVER_MOUNT_POINT_REQUESTS_H
#define DSH_SERVER_MOUNT_POINT_REQUESTS_H

#include "request.h"
#include "server/tree/mount-points.h"

/* Fills in the LOOKUP response for a mount point, and increments its lookup count. */
void lookup_mount_point(struct filesystem *fs, struct mount_point *mount_point, struct fuse_entry_out *out);
/* Handles any request that addresses a synthetic mount point. `name` is that of a LOOKUP. */
int handle_mount_point_request(struct filesystem *fs, struct request *request, const char *name);

#endif
