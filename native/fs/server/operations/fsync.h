/* The handlers that flush data to the disk. */
#ifndef DSH_SERVER_FSYNC_H
#define DSH_SERVER_FSYNC_H

#include "request.h"

/* Handles FSYNC and FSYNCDIR. */
int do_fsync(struct filesystem *fs, struct request *request, const struct fuse_fsync_in *in);
/* Handles SYNCFS_IOCTL and SYNC_IOCTL. */
int do_syncfs(struct filesystem *fs, struct request *request, const struct fuse_ioctl_in *in);

#endif
