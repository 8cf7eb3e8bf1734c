/*
 * The main thread's part in named pipes. The kernel opens a FIFO without an OPEN request, but it may not cache a FIFO's
 * dentry. So each open causes a LOOKUP, whose response waits until the pipe thread (pipe-relay.h) has seen it.
 */
#ifndef DSH_PIPE_LOOKUPS_H
#define DSH_PIPE_LOOKUPS_H

#include <poll.h>

#include "connections.h"
#include "pending-requests.h"

/* The body of MESSAGE_RESPONSE between the two threads. The pipe thread returns it, possibly with an error. */
struct pipe_lookup {
	struct lookup_response response;
	struct origin origin;
	int error;
};

/* The connection to the pipe thread, which starts with the first lookup of a FIFO. */
struct pipe_link {
	/* NULL until then. It also carries MESSAGE_PIPE to the thread, and MESSAGE_REQUEST from it. */
	struct wire *wire;
	/* The messages that wait for invalidations, each after its length. They are numbered from 1. */
	struct buffer delayed;
	uint64_t received_count;
	uint64_t passed_count;
	/* The pipe thread sets the remaining members. */
	_Atomic uint32_t thread_id;
	_Atomic bool has_relays;
	/* The FIFO that the thread is opening. */
	const struct fuse_entry_out *_Atomic current_entry;
};

/* pipe-lookups.c */

/* Takes over a response if it is that of a LOOKUP which has found a FIFO. */
bool try_hold_pipe_lookup(struct remote_fs *fs, const struct fuse_out_header *response);
/* Responds to a request that the pipe thread has caused. Returns false for all other requests. */
bool try_pipe_thread_request(struct remote_fs *fs, struct connection *connection,
                             const struct fuse_in_header *request);
/* Handles MESSAGE_PIPE. Returns false if it is malformed. */
bool receive_pipe_message(struct remote_fs *fs, const void *body, size_t length);
/* Passes the messages up to this number to the pipe thread. */
void pass_pipe_messages(struct pipe_link *link, uint64_t number);
/* Sends what is queued for the pipe thread, and returns what to poll for. */
struct pollfd flush_pipe_link(struct pipe_link *link);
/* Handles the pipe thread's messages. Returns false if it has failed. */
bool read_pipe_link(struct remote_fs *fs);

/* pipe-dentries.c */

/* Tells the file server that the kernel gets one more lookup count for a FIFO. */
void send_pipe_reference(struct remote_fs *fs, uint64_t nodeid);
/* Fills in the response to a LOOKUP, which the kernel must then get. Returns false unless the name is a cached FIFO. */
bool take_pipe_dentry(struct remote_fs *fs, const struct fuse_in_header *request,
                      struct fuse_entry_out *entry);
/* Drops the cached dentry with this name. */
void drop_pipe_name(uint64_t directory, const char *name);
/* Drops the cached dentries of an inode. */
void drop_pipe_dentries(uint64_t nodeid);
/* Inspects a response as soon as it arrives, before any later invalidation. */
void update_pipe_dentries(struct remote_fs *fs, const struct fuse_out_header *response, size_t length);

#endif
