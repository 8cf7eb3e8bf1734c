/*
 * Keeps an invalidation from overtaking a response inside the kernel.
 *
 * Writing a response only wakes the requesting thread, which then fills the kernel's caches. An invalidation that
 * comes first finds no inode or no listing to drop, and the outdated response would stay cached forever. The
 * kernel does not report when it is done with a response, but the thread holds the lock of the request's inode
 * until then, and sends no other request. So an invalidation that concerns a live thread's latest response is
 * repeated once that lock has been free.
 *
 * For the same reason, the node invalidates a directory that a command changes while another thread
 * may be applying its lookup.
 */
#ifndef DSH_RECENT_RESPONSES_H
#define DSH_RECENT_RESPONSES_H

#include "connections.h"
#include "kernel-abi.h"

/* The latest request of each thread, if its response gets cached. A zeroed struct is empty. */
struct recent_responses {
	struct map by_thread;
	/* The requests whose response has not arrived, keyed by request ID. */
	struct map by_request;
	/* The size of `by_thread` at which the threads that have exited are removed. */
	size_t sweep_count;
};

/* Records a request that has just been read from the kernel. */
void recent_record_request(struct recent_responses *recent, const struct fuse_in_header *request);
/* Records the inodes that a response describes. Only the first call for a request counts. */
void recent_record_response(struct recent_responses *recent, const struct fuse_out_header *response,
                            const void *body);
/* Queues a FUSE_NOTIFY_INVAL_INODE again if the kernel may still be applying a response about the inode, and returns whether it has. */
bool repeat_overtaking_invalidation(struct recent_responses *recent, const struct connections *connections,
                                    const struct fuse_out_header *notification);

#endif
