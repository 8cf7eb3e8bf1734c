/* Connects to the user's agent, and starts one if none is running. */
#ifndef DSH_AGENT_CONNECT_H
#define DSH_AGENT_CONNECT_H

#include <stdbool.h>
#include <stdint.h>

#include "agent-socket.h"
#include "process/outcome.h"

/* The state of connecting to an agent, which may take several attempts. */
struct agent_connector {
	char socket_path[SOCKET_PATH_BYTES];
	/*
	 * The descriptor of the agent's stderr file while this process holds a lock on it (the startup lock),
	 * otherwise -1. If several clients find no agent, the one that gets the lock starts the agent.
	 */
	int locked_log;
	/* When the wait began, and when to tell the user about it (or NEVER), on the clock of now_ms. */
	int64_t start_ms, notice_ms;
	/*
	 * When this version was installed. It is read only once, so that an agent which this process starts
	 * cannot seem outdated.
	 */
	int64_t installed_ms;
	/* The pid of the agent that this process started, or 0. */
	long started_pid;
	/*
	 * True once this process has checked its own resource limits. If it cannot lift some of them,
	 * `socket_path` has been changed to that of a separate agent for clients with the same limits.
	 */
	bool has_checked_limits;
};

/*
 * Initializes `connector` with the socket path. Returns false if the path cannot be
 * determined, and sets `outcome` and errno.
 */
bool agent_connector_init(struct agent_connector *connector, bool is_quiet, struct outcome *outcome);
/*
 * Connects to the agent, starting it if necessary. Returns the socket, or -1 with `outcome` and errno set. Call
 * it again if the agent exits before it has sent its first frame, HELLO.
 */
int agent_connect(struct agent_connector *connector, struct outcome *outcome);
/*
 * Pauses before the next attempt. Call it if the agent closed the connection before
 * HELLO, because it exited or ran out of descriptors.
 */
void agent_back_off(const struct agent_connector *connector);
/* Tells the user once that dsh is waiting, if `notice_ms` has passed. The wait itself has no limit. */
void agent_report_delay(struct agent_connector *connector);
/* Releases the startup lock. Call it once the agent has sent HELLO, or when giving up on the agent. */
void agent_release_startup_lock(struct agent_connector *connector);

#endif
