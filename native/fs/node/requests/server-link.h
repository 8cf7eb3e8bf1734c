/* The connection to the file server, and the requests that the node makes on its own rather than for its kernel. */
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

#endif
