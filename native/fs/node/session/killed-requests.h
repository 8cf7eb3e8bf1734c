/* Keeps the processes that wait for the file server killable. */
#ifndef DSH_KILLED_REQUESTS_H
#define DSH_KILLED_REQUESTS_H

#include "remote-fs.h"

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
