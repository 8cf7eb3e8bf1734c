/* Decides on the broker's main thread whether a socket call may concern the caller. Most do not. */
#include "sockets.h"

#include <errno.h>
#include <linux/net.h>
#include <netinet/tcp.h>

#include "process-memory.h"

/* The size of an IPv6 address without `sin6_scope_id`, which the kernel accepts too. */
enum { SHORT_IPV6_ADDRESS_BYTES = 24 };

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

/* Returns 0 if a thread has taken over the call, and otherwise its result. */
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

void handle_socket_call(struct call *call)
{
	int result;
	if (call->kind == CALL_SOCKETCALL && !unpack_socketcall(call))
		result = fail_inspection(call);
	else if (call->kind == CALL_CONNECT)
		result = start_connect(call);
	else
		result = start_call(call, listen_and_serve) ? 0 : ENOBUFS;
	if (result != 0)
		respond(call, result);
}

uint8_t classify_address(const union address *address)
{
	const struct in6_addr *ipv6 = &address->ipv6.sin6_addr;
	sa_family_t family = address->any.sa_family;
	if (family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(ipv6))
		return IN6_IS_ADDR_LOOPBACK(ipv6) || IN6_IS_ADDR_UNSPECIFIED(ipv6) ? ENDPOINT_IPV6 : 0;
	if (family != AF_INET && family != AF_INET6)
		return 0;
	uint32_t ipv4 = ntohl(family == AF_INET ? address->ipv4.sin_addr.s_addr : ipv6->s6_addr32[3]);
	return ipv4 == INADDR_LOOPBACK || ipv4 == INADDR_ANY ? ENDPOINT_IPV4 : 0;
}

int get_socket_option(int socket, int level, int name)
{
	int value;
	return getsockopt(socket, level, name, &value, &(socklen_t){sizeof value}) < 0 ? -1 : value;
}

void set_socket_option(int socket, int level, int name, int value)
{
	setsockopt(socket, level, name, &value, sizeof value);
}

bool is_unused_tcp_socket(int socket)
{
	/* Multipath TCP, which Go's servers use by default. */
	enum { PROTOCOL_MPTCP = 262 };
	int protocol = get_socket_option(socket, SOL_SOCKET, SO_PROTOCOL);
	/* The first byte of struct tcp_info. */
	uint8_t state = TCP_CLOSE;
	getsockopt(socket, IPPROTO_TCP, TCP_INFO, &state, &(socklen_t){sizeof state});
	return (protocol == IPPROTO_TCP || protocol == PROTOCOL_MPTCP) && state == TCP_CLOSE &&
	       get_socket_option(socket, SOL_SOCKET, SO_TYPE) == SOCK_STREAM;
}

int fail_inspection(const struct call *call)
{
	/* Never leave such a call to the kernel, because it might reach the node's own service. */
	return errno == EPERM || errno == EACCES
	               ? refuse_call(call,
	                             "cannot forward the sockets of a process that forbids ptrace access")
	               : errno;
}
