/* The handlers for symlinks and directory entries. `name` is an entry of the request's inode. */
#ifndef DSH_SERVER_DIRECTORY_OPERATIONS_H
#define DSH_SERVER_DIRECTORY_OPERATIONS_H

#include "request.h"
#include "server/protocol/decoder.h"

/* Handles READLINK. */
int do_readlink(struct filesystem *fs, struct request *request);
/* Handles MKNOD and MKDIR. */
int do_make_node(struct filesystem *fs, struct request *request, const char *name,
                 const struct create_args *in);
/* Handles SYMLINK. */
int do_symlink(struct filesystem *fs, struct request *request, const char *name, const char *target);
/* Handles LINK, which gives the file with this nodeid another name. */
int do_link(struct filesystem *fs, struct request *request, const char *name, uint64_t nodeid);
/* Handles UNLINK and RMDIR. */
int do_remove(struct filesystem *fs, struct request *request, const char *name);
/* Handles RENAME and RENAME2. */
int do_rename(struct filesystem *fs, struct request *request, const char *name, const struct rename_args *in);

#endif
