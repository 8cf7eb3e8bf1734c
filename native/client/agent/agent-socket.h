/* Locates the socket of the user's agent and connects to it. */
#ifndef DSH_AGENT_SOCKET_H
#define DSH_AGENT_SOCKET_H

#include <stdbool.h>
#include <stdint.h>

#include "process/outcome.h"

/* Buffer sizes, including the NUL. sockaddr_un holds a path of 108 bytes. */
enum { SOCKET_PATH_BYTES = 108, SOCKET_SUFFIX_BYTES = 64 };

/*
 * Writes the path of the agent's socket: $DSH_AGENT, or else agent-PROTOCOL.sock in the user's runtime
 * directory (see private-directory.h). Returns false and sets `outcome` if the path is too long, or if the
 * directory is not private to this user.
 *
 * The name includes the protocol version so that, after an upgrade, a new agent can start while the old one
 * finishes its commands.
 */
bool find_agent_socket(char path[SOCKET_PATH_BYTES], struct outcome *outcome);
/*
 * Changes `path` to PATH-SUFFIX, the socket path of a separate agent. A client needs a separate agent if its
 * namespaces, credentials or resource limits keep it from using the default one. Returns false and sets
 * `outcome` if the result is too long.
 */
bool append_socket_suffix(char path[SOCKET_PATH_BYTES], const char *suffix, struct outcome *outcome);

/* The result of a connection attempt. */
enum agent_connect_result {
	AGENT_CONNECTED,
	/*
	 * No process is listening, or only an agent of an earlier installation. A new agent takes over the socket,
	 * and the old one finishes its commands.
	 */
	AGENT_ABSENT,
	/* An agent is listening, but its connection backlog is full. */
	AGENT_BUSY,
	/*
	 * The agent cannot serve this client. Either it runs in another network namespace, where a node's
	 * address may belong to a different host, or it has another mount namespace or root directory, so it
	 * would forward the wrong files. This includes an agent whose namespaces cannot be read.
	 */
	AGENT_IN_OTHER_NAMESPACE,
	/* This process cannot read its own namespaces, as in a chroot without /proc. */
	AGENT_UNVERIFIABLE,
	/* The agent has other groups or capabilities, so it would access files with the wrong permissions. */
	AGENT_HAS_OTHER_CREDENTIALS,
	/* Any other error, including a socket on which another user's process listens. */
	AGENT_UNREACHABLE,
};

/*
 * Makes one non-blocking connection attempt. For AGENT_CONNECTED, stores the socket in `*descriptor`. For
 * AGENT_UNREACHABLE and AGENT_UNVERIFIABLE, sets errno. `installed_ms` is from read_installation_time_ms.
 */
enum agent_connect_result connect_to_agent(const char *path, int64_t installed_ms, int *descriptor);
/*
 * Formats the socket suffix that identifies this process's network namespace, mount namespace and root
 * directory.
 */
void format_namespace_suffix(char suffix[SOCKET_SUFFIX_BYTES]);

#endif
