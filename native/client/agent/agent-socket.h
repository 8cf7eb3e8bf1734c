/* Finds the socket of the user's agent and connects to it. */
#ifndef DSH_AGENT_SOCKET_H
#define DSH_AGENT_SOCKET_H

#include <stdbool.h>

#include "outcome.h"

/* sockaddr_un has room for 108 bytes, the last of which is a NUL. */
enum { SOCKET_PATH_BYTES = 108, MARK_BYTES = 64 };

/*
 * $DSH_AGENT, or else agent-PROTOCOL.sock in the user's runtime directory (private-directory.h). A directory
 * that somebody else could have prepared is refused; `outcome` says why. After an upgrade that changes the
 * protocol, the old agent serves its last commands, and a new one starts beside it.
 */
bool find_agent_socket(char path[SOCKET_PATH_BYTES], struct outcome *outcome);
/*
 * Changes the path to `PATH-MARK`, the socket of a separate agent for calls with that mark. Returns
 * false if it gets too long; `outcome` says so.
 */
bool mark_agent_socket(char path[SOCKET_PATH_BYTES], const char *mark, struct outcome *outcome);

enum agent_state {
	AGENT_CONNECTED,
	/* Nobody listens. */
	AGENT_ABSENT,
	/* An agent listens, but its queue of connections is full. */
	AGENT_BUSY,
	/*
	 * The agent has another network, where a node's address may belong to another machine, or other
	 * mounts or another root directory, so that it would show other files to the node.
	 */
	AGENT_ELSEWHERE,
	AGENT_UNREACHABLE,
};

/* Connects once, without waiting. For AGENT_UNREACHABLE, errno says why. */
enum agent_state connect_to_agent(const char *path, int *descriptor);
/* The mark for an agent that has the same network, mounts and root directory as this process. */
void name_own_place(char mark[MARK_BYTES]);

#endif
