/* Decides on the broker's main thread whether a socket call may concern the caller. Most do not. */
#include "socket-calls.h"

#include <errno.h>
#include <linux/net.h>
#include <unistd.h>

#include "agent-link.h"
#include "broker/calls/file-calls.h"
#include "connect-tcp.h"
#include "connect-unix.h"
#include "listen.h"
#include "node-sockets.h"
#include "process-memory.h"

/* The size of an IPv6 address without `sin6_scope_id`, which the kernel accepts too. */
enum { SHORT_IPV6_ADDRESS_BYTES = 24 };
enum { DNS_PORT = 53 };

/* Replaces socketcall(2) with the call that it stands for. Returns false and sets errno on failure. */
static bool unpack_socketcall(struct call *call)
{
	uint32_t arguments[3] = {0};
	call->kind = (uint32_t)call->arguments[0] == SYS_CONNECT ? CALL_CONNECT : CALL_LISTEN;
	size_t count = call->kind == CALL_CONNECT ? 3 : 2;
	if (!read_process_memory(call->thread_id, (uint32_t)call->arguments[1], arguments,
	                         count * sizeof arguments[0]))
		return false;
	for (size_t i = 0; i < count; i += 1)
		call->arguments[i] = arguments[i];
	return true;
}

/*
 * Starts a thread for a connect(2) that may be forwarded. Returns 0 if the thread has taken over the call,
 * and otherwise the call's result.
 */
static int start_connect(struct call *call)
{
	const union address *address = &call->address;
	socklen_t length = (socklen_t)call->arguments[2];
	if (length > sizeof *address)
		return LEAVE_TO_KERNEL;
	if (!read_process_memory(call->thread_id, call->arguments[1], &call->address, length))
		return fail_inspection(call);
	if (address->any.sa_family == AF_UNIX) {
		const char *path = address->local.sun_path;
		if (length > sizeof address->local || path[0] == '\0' || is_node_path(path))
			return LEAVE_TO_KERNEL;
		return start_call(call, connect_unix) ? 0 : ENOBUFS;
	}
	size_t length_min =
		address->any.sa_family == AF_INET ? sizeof address->ipv4 : SHORT_IPV6_ADDRESS_BYTES;
	uint16_t port = ntohs(address->ipv4.sin_port);
	if (length < length_min || classify_address(address) == 0 || port == 0 || is_node_port(port))
		return LEAVE_TO_KERNEL;
	return start_call(call, connect_tcp) ? 0 : ENOBUFS;
}

/*
 * Reports a connect(2) to the file server, unless it is on a datagram socket. getaddrinfo(3) connects such a
 * socket to each address that it has found, merely to sort them.
 */
static int report_unless_datagram(const struct call *call)
{
	int socket = duplicate_descriptor(call), type = get_socket_option(socket, SOL_SOCKET, SO_TYPE);
	close(socket);
	return type == SOCK_DGRAM ? LEAVE_TO_KERNEL : report_connection(call);
}

/*
 * Starts a thread that reports a network connect(2) that is not forwarded. Returns the same results as
 * start_connect. An unreadable address counts as a network address.
 */
static int start_report(const struct call *call)
{
	/* IPv6 has its port at the same offset. */
	struct sockaddr_in address = {.sin_family = AF_INET};
	read_process_memory(call->thread_id, call->arguments[1], &address, sizeof address);
	if ((address.sin_family != AF_INET && address.sin_family != AF_INET6) ||
	    ntohs(address.sin_port) == DNS_PORT)
		return LEAVE_TO_KERNEL;
	return start_call(call, report_unless_datagram) ? 0 : ENOBUFS;
}

void handle_socket_call(struct call *call)
{
	int result;
	if (call->kind == CALL_SOCKETCALL && !unpack_socketcall(call))
		result = call->forwards_sockets ? fail_inspection(call) : LEAVE_TO_KERNEL;
	else if (!call->forwards_sockets)
		result = LEAVE_TO_KERNEL;
	else if (call->kind == CALL_CONNECT)
		result = start_connect(call);
	else
		result = start_call(call, listen_and_serve) ? 0 : ENOBUFS;
	if (result == LEAVE_TO_KERNEL && call->kind == CALL_CONNECT && call->reports_connections)
		result = start_report(call);
	if (result != 0)
		respond(call, result);
}
