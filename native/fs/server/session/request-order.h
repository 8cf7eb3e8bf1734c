/* The way of a request through the workers' queues. */
#ifndef DSH_SERVER_REQUEST_ORDER_H
#define DSH_SERVER_REQUEST_ORDER_H

#include "server/operations/request.h"
#include "server/protocol/decoder.h"

/* A request, from its arrival to its response. */
struct queued_request {
	/* It starts with the task. */
	struct request context;
	struct decoded_request decoded;
	/* Its position among all requests from the remote node, starting at 1. */
	uint64_t sequence;
	/* Its filesystem, and where it counts as a pending write. */
	struct filesystem *destination;
	struct pending_writes *counted_in;
	/* The message, to which `decoded` refers. */
	_Alignas(uint64_t) uint8_t message[];
};

/*
 * Queues a decoded request for the worker of `fs`, behind its command's earlier writes to any filesystem. The
 * worker frees it.
 */
void post_request(struct filesystem *fs, struct queued_request *request);
/* Returns true if any acknowledged write of the command is still queued. */
bool has_pending_writes(struct server *server, const struct command *command);

#endif
