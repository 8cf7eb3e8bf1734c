/* Sends the node the paths of a prefetch profile. */
#ifndef DSH_SERVER_PREFETCH_H
#define DSH_SERVER_PREFETCH_H

#include "buffer.h"
#include "server/runtime/server.h"

/* The paths to prefetch on one filesystem. */
struct prefetch_queue {
	/* The paths, and whether a task is working through them. The server's lock guards both. */
	struct buffer items;
	bool is_running;
	/* The total size of the files that have been prefetched since the queue was last empty. */
	uint64_t bytes;
};

/* Sends the node the listings along an absolute path, and the hashes of the file at its end, in the background. */
void queue_prefetch(struct server *server, const char *path, bool is_system_mount);

#endif
