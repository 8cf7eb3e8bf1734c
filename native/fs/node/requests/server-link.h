/*
 * The connection to the file server: the requests that the node makes on its own rather than for its kernel, and
 * those that wait in the fair queue.
 */
#ifndef DSH_SERVER_LINK_H
#define DSH_SERVER_LINK_H

#include "wire/wire.h"

/* The node's end of the connection. */
struct server_link {
	struct wire wire;
	/* The number of requests that have been given their place in the order of messages. */
	uint64_t request_count;
};

/* Sends a request that the kernel has not made. */
void send_own_request(struct server_link *server, const struct fuse_in_header *header, const void *body);
/* Sends such a request if it has no command and gets no response. Its ID is 0, which is no handle's. */
void send_one_way(struct server_link *server, uint32_t opcode, uint64_t nodeid, const void *body,
                  size_t length);
/* Returns one count of an inode's `nlookup` that the kernel has never received. */
void send_forget(struct server_link *server, uint64_t nodeid);
/* Sends MESSAGE_PREFETCH_OPENED. */
void report_open(struct server_link *server, uint64_t nodeid, uint32_t command);
/* Defers a command's request if it must wait. Returns false if it can be forwarded now. */
bool try_defer_request(struct wire *wire, const struct fuse_in_header *header, uint32_t command);
/* Returns true if a READ or WRITE of the file is deferred. */
bool has_deferred_access(const struct wire *wire, uint64_t nodeid);
/* Returns the deferred request with this ID, or NULL. */
struct deferred_message *find_deferred_request(const struct wire *wire, uint64_t id);

#endif
