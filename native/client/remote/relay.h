/*
 * Relays one command's streams, signals and exit status through the agent, until the command exits or is placed
 * on the local node.
 */
#ifndef DSH_RELAY_H
#define DSH_RELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/connect.h"
#include "link.h"
#include "options/options.h"
#include "process/progress.h"
#include "process/signals.h"
#include "streams/stdio-setup.h"
#include "streams/streams.h"
#include "streams/terminal.h"

/* How long signals wait for STARTED. Only an outage, or execve(2) on a hung filesystem, takes this long. */
enum { START_TIMEOUT_MS = 5000 };

/* The result of relay_command. */
enum relay_result {
	RELAY_FINISHED,
	/* The command must run on the local node. */
	RELAY_RUN_LOCAL,
	/* The agent closed the connection before HELLO, so it knows nothing of the command. */
	RELAY_NO_HELLO,
};

/*
 * The progress of a ^Z. The terminal stops the other processes of the process group at once, but dsh stops
 * itself only after the remote command has stopped.
 */
enum stop_state {
	STOP_NONE,
	/* SIGTSTP was forwarded to the command. */
	STOP_REQUESTED,
	/* dsh was continued before the command had stopped. */
	STOP_CANCELED,
};

/* The state of one command's connection to the agent. */
struct relay {
	struct link link;
	struct agent_connector *connector;
	const struct options *options;
	const struct stdio_setup *stdio;
	struct terminal *terminal;
	struct signals *signals;
	struct progress *progress;
	struct streams streams;
	struct watch_list watch_list;
	/* The sockets of the command's forwarded ports (src/agent/sockets/client-listener.ts). */
	struct watch_list listeners;
	/* True once the agent's first frame, which must be HELLO, has arrived. */
	bool has_hello;
	bool is_finished;
	bool is_placed_locally;
	/* The node that the command was placed on, or empty before placement. */
	char node[MESSAGE_BYTES_MAX + 1];
	/* The pid of the remote process, or 0 until it has started. */
	uint32_t remote_pid;
	/*
	 * The time until which signals wait for STARTED. A command can write a file or its output before that
	 * frame arrives, and a signal in response to that must reach it, instead of killing dsh.
	 */
	int64_t start_deadline_ms;
	enum stop_state stop;
	/* When SIGTSTP was last forwarded. */
	int64_t stop_request_ms;
	/* The signals forwarded to the command, with signal 1 in bit 0. */
	uint64_t sent_signals;
	/*
	 * The deadline for the agent's PONG, which acknowledges a request to terminate, or 0 if no PONG
	 * is outstanding.
	 */
	int64_t pong_deadline_ms;
	/* True if the agent missed that deadline. */
	bool is_agent_unresponsive;
	/* True after EXIT_PENDING: the command has exited, but some of its output has not been read yet. */
	bool has_exited;
	/* Where the command left the offset of a regular file on stdin. */
	struct input_result input_result;
	/* The message of SUMMARY, or empty. */
	char summary[MESSAGE_BYTES_MAX + 1];
	/* The message of DELAYED_NOTICE, and when to print it. The time is 0 if there is none. */
	char delayed_notice[MESSAGE_BYTES_MAX + 1];
	int64_t notice_deadline_ms;
	/* Encoded reports of the files that the command changed (see file-report.h). */
	struct buffer changes;
};

/*
 * Runs the event loop for the request that is queued in `relay->link`. Sets `outcome` if it returns
 * RELAY_FINISHED.
 */
enum relay_result relay_command(struct relay *relay, struct outcome *outcome);
/*
 * Prints the error in `outcome` as the reason for running locally, unless --quiet is set. Returns
 * RELAY_RUN_LOCAL.
 */
enum relay_result fall_back_to_local(const struct options *options, const struct outcome *outcome);

#endif
