/*
 * The forwarded requests that the kernel is waiting for. Not even SIGKILL ends that wait, and an outage can last for
 * hours. So a slow request is "abandoned" if its process is being killed: the kernel gets an error at once.
 *
 * The file server may still perform an abandoned request. Its late response is then undone (session/responses.c), and
 * until then the supervisor does not report the command's exit, so that acknowledged writes arrive first.
 */
#ifndef DSH_PENDING_REQUESTS_H
#define DSH_PENDING_REQUESTS_H

#include "command-lookup.h"
#include "map.h"

/*
 * The interval at which a request is checked for a killed process. The first check comes at this age too, so ordinary
 * requests cost no wakeup. Polling is necessary, because the kernel sends an INTERRUPT only for the first signal, and
 * none for a process that is already exiting.
 */
enum { KILL_CHECK_MS = 250 };

/* A request that has been forwarded, or is waiting to be. */
struct pending_request {
	struct origin origin;
	/* When to check next whether to abandon the request. */
	int64_t check_ms;
	enum { REQUEST_WAITING, REQUEST_ABANDONED, REQUEST_UNDONE } state;
	/* Since when it has been pending, and what its process waits for (wait-meter.h). */
	int64_t start_ms;
	enum { WAIT_NONE, WAIT_RESPONSE, WAIT_BANDWIDTH } wait;
	/* The request, without the data of a WRITE. */
	struct fuse_in_header header;
	uint8_t body[];
};

/* All pending requests. */
struct pending_requests {
	const struct command_lookup *commands;
	struct map by_id;
	/* The number of abandoned requests for each command ID, in place of a pointer. */
	struct map abandoned_counts;
	/* When find_killed_request is due, if there are any requests. */
	int64_t check_ms;
};

/* Records a request that is about to be forwarded. Returns false if it must fail at once instead. */
bool add_pending_request(struct pending_requests *pending, const struct fuse_in_header *header,
                         struct origin origin);
/* Frees a request that has got its response. */
void remove_pending_request(struct pending_requests *pending, struct pending_request *request);
/* Returns the next request that is due for a check and whose process is being killed, or NULL. */
struct pending_request *find_killed_request(struct pending_requests *pending);
/* Marks a request as abandoned. Call it before responding, because the response lets the process exit. */
void mark_abandoned(struct pending_requests *pending, struct pending_request *request);
/* Handles MESSAGE_FILESYSTEM_BLOCKED. */
void record_blocked_filesystem(struct pending_requests *pending, uint64_t filesystem);

#endif
