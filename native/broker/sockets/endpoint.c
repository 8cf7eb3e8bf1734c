/* Classifies addresses and sockets, and accesses socket options. */
#include "endpoint.h"

#include <arpa/inet.h>
#include <netinet/tcp.h>

#include "node-sockets.h"

/* Returns an IPv4 address, which may be mapped to IPv6, in network byte order. */
static in_addr_t get_ipv4(const union address *address)
{
	return address->any.sa_family == AF_INET ? address->ipv4.sin_addr.s_addr
	                                         : address->ipv6.sin6_addr.s6_addr32[3];
}

uint8_t classify_address(const union address *address)
{
	const struct in6_addr *ipv6 = &address->ipv6.sin6_addr;
	sa_family_t family = address->any.sa_family;
	if (family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(ipv6))
		return IN6_IS_ADDR_LOOPBACK(ipv6) || IN6_IS_ADDR_UNSPECIFIED(ipv6) ? ENDPOINT_IPV6 : 0;
	if (family != AF_INET && family != AF_INET6)
		return 0;
	uint32_t ipv4 = ntohl(get_ipv4(address));
	return ipv4 == INADDR_LOOPBACK || ipv4 == INADDR_ANY || is_alias_address(ipv4) ? ENDPOINT_IPV4 : 0;
}

void set_endpoint_address(struct endpoint *endpoint, const union address *address)
{
	in_addr_t ipv4 = get_ipv4(address);
	endpoint->flags = classify_address(address);
	if (endpoint->flags == ENDPOINT_IPV4 && ipv4 != INADDR_ANY)
		inet_ntop(AF_INET, &ipv4, endpoint->path, sizeof endpoint->path);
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
