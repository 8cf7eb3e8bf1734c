/* Reads directories. */
#ifndef DSH_SERVER_READDIR_H
#define DSH_SERVER_READDIR_H

#include "request.h"

/*
 * Reads an open directory into its snapshot. Returns 0, EFBIG if it has more than `names_max` names, or another errno
 * value. After an error the old snapshot remains, so that a partial listing is never mistaken for the whole directory.
 */
int refresh_snapshot(struct filesystem *fs, struct inode *directory, size_t names_max);
/* Handles READDIR and READDIRPLUS. */
int do_readdir(struct filesystem *fs, struct request *request, const struct fuse_read_in *in);

#endif
