/* Endpoints on the local node, and the properties of a command's socket that determine whether it stands for one. */
#ifndef DSH_ENDPOINT_H
#define DSH_ENDPOINT_H

#include <limits.h>

#include "broker/calls/call.h"
#include "frames.generated.h"

/* A loopback port or a Unix socket on the local node. */
struct endpoint {
	uint8_t flags;
	uint16_t port;
	/* The lower half of the inode number that `path` must have, or 0 for any. */
	uint32_t inode;
	/* The path of a Unix socket. For an IPv4 port, this is the address, or empty for the wildcard. */
	char path[PATH_MAX];
};

/* Returns ENDPOINT_IPV4 or ENDPOINT_IPV6 for 127.0.0.1, ::1, the wildcards and the caller's aliases, or else 0. */
uint8_t classify_address(const union address *address);
/* Sets the flags and the path of a zeroed endpoint from an IP address. */
void set_endpoint_address(struct endpoint *endpoint, const union address *address);
/* Returns true for a TCP socket that is neither connecting, connected nor listening. */
bool is_unused_tcp_socket(int socket);
/* Returns an integer option of a socket, or -1. */
int get_socket_option(int socket, int level, int name);
/* Sets an integer option of a socket, if it has that option. */
void set_socket_option(int socket, int level, int name, int value);

#endif
