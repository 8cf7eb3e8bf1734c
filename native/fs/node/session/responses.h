/* The path of a response to the kernel. */
#ifndef DSH_RESPONSES_H
#define DSH_RESPONSES_H

#include "node/kernel/invalidations.h"
#include "remote-fs.h"

/* Releases the lookup counts and the handle that the successful response to an abandoned request has created. */
void release_late_response(struct remote_fs *fs, const struct fuse_in_header *request, const uint8_t *body,
                           size_t length);
/* Delivers a response to the connection that made the request, which is then no longer pending. */
void deliver_response(struct remote_fs *fs, const struct fuse_out_header *header, const void *body);
/* Delivers a response once the kernel has processed the earlier invalidations in `scope`. */
void deliver_in_order(struct remote_fs *fs, enum barrier_scope scope, const struct fuse_out_header *response);
/* Responds to `request`. `error` is a positive errno value, or 0. */
void kernel_respond(struct remote_fs *fs, const struct fuse_in_header *request, int error, const void *body,
                    size_t length);
/* Records a request that is about to wait. Returns false if it has been failed instead. */
bool make_pending(struct remote_fs *fs, const struct fuse_in_header *request, struct origin origin);
/*
 * Fails and discards the deferred WRITE with this ID, if its process is being killed. As on a local disk, other signals
 * do not interrupt a write. Returns false if nothing was done.
 */
bool try_cancel_write(struct remote_fs *fs, uint64_t id);
/* Abandons the requests for which that is due. Returns the poll(2) timeout until the next call. */
int abandon_due_requests(struct remote_fs *fs);

#endif
