/*
 * Measures how long each command waits for the file server, so that the agent can explain a delay. Only this end
 * can tell: the file server sees neither the time on the link, nor which requests the node has answered early.
 *
 * After each second of waiting, the node reports the sums to the file server, which adds the bytes
 * of each command and tells the agent. src/core/command/traffic.ts decides whether the link is to
 * blame. With -v, the agent asks for the remainder when the command has exited, which takes a round
 * trip.
 */
#ifndef DSH_WAIT_METER_H
#define DSH_WAIT_METER_H

#include "map.h"
#include "pending-requests.h"
#include "server-link.h"

/* The waits that have not been reported yet. */
struct wait_meter {
	struct server_link *server;
	/* A struct command_meter for each command ID that has waited recently. */
	struct map by_command;
	/* The waits of all commands together. Each counts as at least 1 ms, which bounds the map. */
	int64_t unreported_ms;
};

/* Counts a pending request that the kernel is about to get a response to. Sends MESSAGE_WAITS now and then. */
void record_wait(struct wait_meter *meter, const struct pending_request *request);
/* Sends a command's MESSAGE_WAITS now, even if it has not waited since the last one. */
void report_waits(struct wait_meter *meter, uint32_t command);

#endif
