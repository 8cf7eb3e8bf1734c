/* Merges the pages of a remote shared mapping into the local file. */
#ifndef DSH_SERVER_WRITE_BACK_H
#define DSH_SERVER_WRITE_BACK_H

#include "server/inodes/inode.h"
#include "server/protocol/decoder.h"
#include "server/runtime/filesystem.h"

/*
 * Stores the changed bytes of a WRITE with FUSE_WRITE_CACHE through the handle's open descriptor. Uses the response
 * buffer as scratch space. Returns 0 or an errno value.
 */
int store_write_back(struct filesystem *fs, const struct handle *handle, const struct write_args *in);

#endif
