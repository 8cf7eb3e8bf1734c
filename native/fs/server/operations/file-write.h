/* The handlers that change a file's content through a handle. */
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

#endif
