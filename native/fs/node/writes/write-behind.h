/* Decides which writes are acknowledged before the file server has performed them. */
#ifndef DSH_WRITE_BEHIND_H
#define DSH_WRITE_BEHIND_H

#include "node/cache/inode-cache.h"
#include "node/requests/file-handles.h"

/* Returns true if the write may be acknowledged now. */
bool may_write_behind(const struct handles *handles, const struct handle *handle,
                      const struct fuse_write_in *in);
/* Prepares a WRITE for forwarding. Returns true if it is written behind, so that the caller must acknowledge it. */
bool prepare_write(struct handles *handles, struct inode_cache *inodes, struct fuse_in_header *header,
                   struct handle *handle);
/* Lets a GETATTR or SETATTR confirm its command's writes to the file, so that close(2) need not wait again. */
void flush_with_request(struct handles *handles, const struct fuse_in_header *header);
/* Handles MESSAGE_WRITE_CREDIT. */
void set_write_credit(struct handles *handles, const struct write_credit *credit);
/* Handles MESSAGE_WRITE_FAILED for the handle with this ID. */
void record_write_failure(struct handles *handles, uint64_t id);

#endif
