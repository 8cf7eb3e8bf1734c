/* The commands' listening sockets. agent-link.h declares their lock. */
#ifndef DSH_SERVERS_H
#define DSH_SERVERS_H

#include <pthread.h>
#include <sys/stat.h>

#include "broker/calls/named-file.h"
#include "buffer.h"
#include "endpoint.h"

/* A listening socket of a command. It belongs to the thread of its listen(2) call. */
struct server {
	uint32_t id;
	uint32_t command;
	struct endpoint endpoint;
	/* The file of a Unix socket. */
	struct named_file file;
	int proc;
	/* An epoll instance that refers to the socket without keeping it open. */
	int watch;
	bool is_listening;
	/* Whether the agent listens on the server's behalf. */
	bool is_forwarded;
	/* The IDs of the connections that the agent has accepted, and a signal for new ones. */
	struct buffer backlog;
	pthread_cond_t changed;
};

/* Starts tracking a server that is about to listen. Returns false and sets errno on failure. */
bool add_server(struct server *server, int socket);
/* Records that the server listens, and whether the agent does too. */
void mark_listening(struct server *server, bool is_forwarded);
/* Passes the agent's connections to a listening server until it closes, and then stops tracking it. */
void serve_until_closed(struct server *server);
/*
 * Returns LEAVE_TO_KERNEL if a connection can go straight to a server on this node, ECONNREFUSED if the command
 * listens on that port with only the other IP version, and otherwise 0.
 */
int find_tcp_server(uint32_t command, const struct endpoint *endpoint);
/* Returns true if a command listens on the Unix socket that has this file. */
bool has_unix_server(const struct stat *status);
/* Handles ACCEPT. The caller holds sockets_lock. */
void handle_accept(uint32_t server_id, uint32_t connection_id);
/* Handles RESET, if `id` is a server's. The caller holds sockets_lock. */
void handle_server_reset(uint32_t id);

#endif
