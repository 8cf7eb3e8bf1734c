/* The file server's side of the control protocol, through which the agent drives it (see control.c). */
#ifndef DSH_SERVER_CONTROL_H
#define DSH_SERVER_CONTROL_H

#include "server/runtime/server.h"
#include "wire/wire.h"

/* The state of the control protocol. It belongs to the main thread. */
struct control {
	struct server *server;
	/* Control commands that have been read from the agent but not handled yet. */
	struct buffer input;
	/* The control commands that wait for workers, in order of arrival. */
	struct barrier *barriers;
	/* The number of requests that have arrived from the node. */
	uint64_t request_count;
	/* The number of the latest check for other writers (writer-checks.h). */
	uint64_t writer_check_count;
	/* When the buffered responses must be sent although barriers remain, or 0 if no barrier does. */
	int64_t flush_deadline_ms;
	/* The PID of the remote process whose namespaces commands join. */
	uint32_t remote_pid;
	/*
	 * The last `sync` command that was sent to the remote node, and the number of invalidations that were
	 * sent before that command.
	 */
	struct sync_point {
		uint32_t id;
		uint64_t invalidation_count;
	} pending_sync;
	/* The number of invalidations that the remote kernel has certainly processed. */
	uint64_t acknowledged_invalidation_count;
};

/* Reads and handles control commands. Returns false if the agent has disconnected. */
bool read_control_commands(struct control *control);
/*
 * Completes the control commands whose wait is over, and sends the responses. Call it in each iteration of the event loop. Returns the
 * earliest deadline of those that remain, or NEVER.
 */
int64_t complete_barriers(struct control *control);
/* Handles a MESSAGE_CONTROL_RESULT. Returns false if the remote node has failed to mount. */
bool on_control_result(struct control *control, const struct control_result *result);

#endif
