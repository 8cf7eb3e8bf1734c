/* The handlers that open, create and close files. */
#ifndef DSH_SERVER_FILE_OPEN_H
#define DSH_SERVER_FILE_OPEN_H

#include "request.h"
#include "server/protocol/decoder.h"

/* Handles OPEN. */
int do_open(struct filesystem *fs, struct request *request, const struct fuse_open_in *in);
/* Handles CREATE. */
int do_create(struct filesystem *fs, struct request *request, const char *name, const struct create_args *in);
/* Handles TMPFILE. */
int do_tmpfile(struct filesystem *fs, struct request *request, const struct create_args *in);
/* Handles RELEASE. The request's inode may be NULL. */
int do_release(struct filesystem *fs, struct request *request, const struct fuse_release_in *in);

#endif
