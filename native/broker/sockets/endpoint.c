/* Classifies addresses and sockets, and accesses socket options. */
#include "endpoint.h"

#include <netinet/tcp.h>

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

int get_socket_option(int socket, int level, int name)
{
	int value;
	return getsockopt(socket, level, name, &value, &(socklen_t){sizeof value}) < 0 ? -1 : value;
}

void set_socket_option(int socket, int level, int name, int value)
{
	setsockopt(socket, level, name, &value, sizeof value);
}
