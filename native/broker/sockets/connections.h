/* Forwarded connections. agent-link.h declares their lock. */
#ifndef DSH_CONNECTIONS_H
#define DSH_CONNECTIONS_H

#include "agent-link.h"

/* Requests a connection from the agent. Returns 0, after which attach_connection must follow, or an errno value. */
int request_connection(struct socket_request *request, const struct call *call,
                       const struct endpoint *endpoint);
/* Adds a connection, which buffers the agent's data until attach_connection. The caller holds sockets_lock. */
void add_connection(uint32_t id, uint32_t command);
/* Starts relaying to `socket`, and takes ownership of it. If `socket` is -1, resets the connection. */
void attach_connection(uint32_t id, int socket);
/* Handles DATA, EOF, CREDIT or RESET, if the frame belongs to a connection. The caller holds sockets_lock. */
void handle_connection_frame(const struct frame *frame);
/* Adds the relay sockets to the watch list. The caller holds sockets_lock. */
void watch_connections(struct watch_list *list, const struct link *link);
/*
 * Moves data according to the events in the watch list, and closes finished connections. The caller holds
 * sockets_lock.
 */
void serve_connections(const struct watch_list *list, struct link *link);

#endif
