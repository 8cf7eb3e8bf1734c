/*
 * The node's half of socket forwarding, which makes `localhost` and Unix sockets those of the caller.
 * src/core/wire/sockets.ts specifies the protocol. Nothing here is a security boundary for the caller: the agent
 * decides what may be reached (src/agent/sockets).
 *
 * The broker connects a duplicate of the command's own socket to a _relay socket_, and never replaces a descriptor.
 * So socket options, dup(2) and epoll registrations stay valid.
 */
#ifndef DSH_SOCKET_CALLS_H
#define DSH_SOCKET_CALLS_H

#include "broker/calls/call.h"

/* Responds to connect(2), listen(2) or socketcall(2), now or from another thread. */
void handle_socket_call(struct call *call);

#endif
