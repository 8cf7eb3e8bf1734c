/* The ports and Unix sockets that are not forwarded. */
#ifndef DSH_NODE_SOCKETS_H
#define DSH_NODE_SOCKETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Stores the payload of SOCKET_RULES, which arrives before the first command starts. */
void set_socket_rules(int proc, const uint8_t *payload, size_t length);
/* Returns true if a loopback port stays the node's own. */
bool is_node_port(uint16_t port);
/* Returns true if an address, in host byte order, is that of one of the caller's loopback aliases. */
bool is_alias_address(uint32_t ipv4);
/* Returns true if the Unix socket at an absolute path stays the node's own. */
bool is_node_path(const char *path);

#endif
