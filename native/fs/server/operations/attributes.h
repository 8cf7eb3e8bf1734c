/* The handlers for the attributes of files and filesystems. */
#ifndef DSH_SERVER_ATTRIBUTES_H
#define DSH_SERVER_ATTRIBUTES_H

#include "request.h"

/* Handles GETATTR. */
int do_getattr(struct filesystem *fs, struct request *request, const struct fuse_getattr_in *in);
/* Handles SETATTR. */
int do_setattr(struct filesystem *fs, struct request *request, const struct fuse_setattr_in *in);
/* Handles STATFS. */
int do_statfs(struct filesystem *fs, struct request *request);
/* Handles WATCH_IOCTL (wire.h). */
int do_watch(struct filesystem *fs, struct request *request, const struct fuse_ioctl_in *in);

#endif
