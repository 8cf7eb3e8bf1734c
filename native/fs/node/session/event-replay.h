/* Makes the node's kernel report local changes to the commands that watch files. */
#ifndef DSH_EVENT_REPLAY_H
#define DSH_EVENT_REPLAY_H

#include "node/kernel/connections.h"
#include "node/requests/server-link.h"

/* The thread that replays events. */
struct event_replayer {
	const struct connections *connections;
	struct server_link *server;
	struct task_queue queue;
	size_t queued_count;
	/* The latest sync point. It changes when a command starts after a local change. */
	_Atomic uint32_t sync_point;
	/* The hashes of queued changes to files, indexed by their low byte. A repeated change need not be queued. */
	_Atomic uint64_t queued_hashes[UINT8_MAX + 1];
	/* The event whose name the thread is creating or removing, or NULL. */
	struct replay *_Atomic current;
};

/* Queues the body of a MESSAGE_FILE_EVENT for the replayer in `context`. Call it after the earlier invalidations. */
void queue_file_event(void *context, void *data);
/* Responds to a request of the replayer's thread. If it returns false, the request is a query or not the thread's. */
bool try_replayed_request(struct event_replayer *replayer, const struct connection *connection,
                          struct fuse_in_header *header);

#endif
