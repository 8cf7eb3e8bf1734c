/* Finds the user's agent, or starts it. */
#ifndef DSH_AGENT_H
#define DSH_AGENT_H

#include <stdbool.h>
#include <stdint.h>

#include "agent-socket.h"
#include "outcome.h"

/* The search for an agent, over several attempts. */
struct agent {
	char path[SOCKET_PATH_BYTES];
	char log_path[SOCKET_PATH_BYTES + 8];
	/*
	 * The agent's log. If many dsh processes find no agent, the one that locks this file starts it.
	 * -1: this process has not locked it.
	 */
	int log;
	int64_t deadline_ms;
	/* The pid of the agent that this process started, or 0. */
	long process;
	/*
	 * Our limits were checked. If some cannot be lifted, `path` is that of the agent for
	 * callers with the same ones.
	 */
	bool is_limited;
};

/* Returns false if no socket path can be used; `outcome` and errno say why. */
bool agent_find(struct agent *agent, struct outcome *outcome);
/*
 * Connects to the agent, and starts it if there is none. Returns the socket, or -1; `outcome` and
 * errno then say why. Call it again if the agent ends before it has sent HELLO.
 */
int agent_connect(struct agent *agent, struct outcome *outcome);
/*
 * Call it if the agent closed the connection before HELLO: it ended, or had no descriptor left. The
 * next attempt may succeed.
 */
void agent_leave(const struct agent *agent, int socket);
/* Call it if `deadline_ms` has passed and no agent has sent HELLO. */
void agent_explain_silence(const struct agent *agent, struct outcome *outcome);
/* Releases the lock: the agent has sent HELLO, or never will. */
void agent_settle(struct agent *agent);

#endif
