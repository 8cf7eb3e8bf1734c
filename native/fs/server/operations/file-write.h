/* The handlers that change a file's content through a handle, or flush it to the disk. */
#ifndef DSH_SERVER_FILE_WRITE_H
#define DSH_SERVER_FILE_WRITE_H

#include "request.h"
#include "server/protocol/decoder.h"

/* Handles WRITE. */
int do_write(struct filesystem *fs, struct request *request, const struct write_args *in);
/* Handles FLUSH. */
int do_flush(struct filesystem *fs, struct request *request, const struct fuse_flush_in *in);
/* Handles FALLOCATE. */
int do_fallocate(struct filesystem *fs, struct request *request, const struct fuse_fallocate_in *in);
/* Handles FSYNC and FSYNCDIR. */
int do_fsync(struct filesystem *fs, struct request *request, const struct fuse_fsync_in *in);
/* Handles SYNCFS_IOCTL and SYNC_IOCTL. */
int do_syncfs(struct filesystem *fs, struct request *request, const struct fuse_ioctl_in *in);

#endif
