/*
 * The forwarded requests that the kernel is waiting for. Not even SIGKILL ends that wait, and an outage can last for
 * hours. So a slow request is "abandoned" if its process is being killed: the kernel gets an error at once.
 *
 * The file server may still perform an abandoned request. Its late response is then undone (late-responses.c), and
 * until then the supervisor does not report the command's exit, so that acknowledged writes arrive first.
 */
#ifndef DSH_PENDING_REQUESTS_H
#define DSH_PENDING_REQUESTS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "command-registry.h"
#include "kernel-abi.h"
#include "map.h"

struct remote_fs;

/* Who has made a request. */
struct origin {
	/* The command's ID and its supervisor. Both are 0 for a daemon that has outlived its command. */
	uint32_t command;
	pid_t supervisor;
	pid_t thread;
	/* True if the thread has left the supervisor's session. */
	bool is_daemon;
};

/* A request that has been forwarded, or is waiting to be. */
struct pending_request {
	struct origin origin;
	/* When to check next whether to abandon the request. */
	int64_t check_ms;
	enum { REQUEST_WAITING, REQUEST_ABANDONED, REQUEST_UNDONE } state;
	/* The request, without the data of a WRITE. */
	struct fuse_in_header header;
	uint8_t body[];
};

/* All pending requests. */
struct pending_requests {
	struct map by_id;
	/* The number of abandoned requests for each command ID, in place of a pointer. */
	struct map abandoned_counts;
	/* No request has an earlier `check_ms`. */
	int64_t check_ms;
};

/* pending-requests.c */

/* Records a request that is about to be forwarded. Returns false if it has been failed instead. */
bool add_pending_request(struct remote_fs *fs, const struct fuse_in_header *header, struct origin origin);
/* Inspects a response. Returns false if the kernel must not get it, because the request has been abandoned. */
bool finish_pending_request(struct remote_fs *fs, const struct fuse_out_header *response, const void *body);
/* Abandons the requests for which that is due. Returns the poll(2) timeout until the next call. */
int abandon_due_requests(struct remote_fs *fs);
/* Handles MESSAGE_FILESYSTEM_BLOCKED. */
void record_blocked_filesystem(struct remote_fs *fs, uint64_t filesystem);

/* late-responses.c */

/* Sends a request that the kernel has not made. */
void send_own_request(struct remote_fs *fs, const struct fuse_in_header *header, const void *body);
/* Returns one count of an inode's `nlookup` that the kernel has never received. */
void send_forget(struct remote_fs *fs, uint64_t nodeid);
/* Makes the file server give up an abandoned request if that waits for a lock. */
void cancel_lock_request(struct remote_fs *fs, const struct fuse_in_header *request);
/* Releases the lookup counts and the handle that the successful response to an abandoned request has created. */
void release_late_response(struct remote_fs *fs, const struct fuse_in_header *request, const uint8_t *body,
                           size_t length);

#endif
