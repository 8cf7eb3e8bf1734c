/* The path of a request to the file server. */
#ifndef DSH_PASSTHROUGH_H
#define DSH_PASSTHROUGH_H

#include "remote-fs.h"

/* Drops what the node has cached about an inode that a mount's kernel or the file server has forgotten. */
void forget_cached_inode(struct remote_fs *fs, uint64_t nodeid, bool is_system_mount);
/* Updates the caches for a deferred request that is about to be sent, as `on_commit` in struct fair_queue. */
void commit_deferred_request(void *fs, struct deferred_message *message);
/* Sends a request, or defers it behind those that it must follow. `command` becomes its `pid`. */
void send_or_defer_request(struct remote_fs *fs, struct fuse_in_header *header, uint32_t command);

#endif
