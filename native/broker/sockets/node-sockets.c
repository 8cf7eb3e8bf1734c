/* Decides which ports and Unix sockets stay the node's own, by the rules that the agent has sent. */
#include "node-sockets.h"

#include <arpa/inet.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "descriptors.h"
#include "memory.h"

/* The port of display 0 of the X Window System. Display N is at this port plus N. */
enum { X11_FIRST_PORT = 6000 };

/*
 * The patterns of the ports, addresses and paths that stay the node's own. Each ends with a NUL, and an empty
 * one follows the last.
 */
static const char *patterns = "";
static bool shares_loopback;
/* The port at which sshd forwards X11 for this login, or 0. */
static int x11_port;

static bool is_own_network(int proc, const char *network_id)
{
	char text[128] = "";
	size_t length = strlen(read_small_file(proc, "sys/kernel/random/boot_id", text, sizeof text / 2));
	return length > 0 && readlinkat(proc, "self/ns/net", text + length, sizeof text / 2) > 0 &&
	       strcmp(text, network_id) == 0;
}

void set_socket_rules(int proc, const uint8_t *payload, size_t length)
{
	const char *network_id = memcpy(allocate(1, length + 2), payload, length),
		   *display = getenv("DISPLAY");
	patterns = network_id + strlen(network_id) + 1;
	shares_loopback = is_own_network(proc, network_id);
	if (display != NULL && sscanf(display, "localhost:%4d", &x11_port) == 1)
		x11_port += X11_FIRST_PORT;
}

static bool matches_patterns(const char *text)
{
	for (const char *each = patterns; *each != '\0'; each += strlen(each) + 1)
		if (fnmatch(each + (*each == '!'), text, FNM_PATHNAME | FNM_LEADING_DIR) == 0)
			return *each != '!';
	return false;
}

bool is_node_port(uint16_t port)
{
	char text[8];
	snprintf(text, sizeof text, "%u", port);
	return shares_loopback || (port != 0 && port == x11_port) || matches_patterns(text);
}

bool is_alias_address(uint32_t ipv4)
{
	char text[INET_ADDRSTRLEN];
	return ipv4 >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET &&
	       !matches_patterns(inet_ntop(AF_INET, &(in_addr_t){htonl(ipv4)}, text, sizeof text));
}

bool is_node_path(const char *path)
{
	return path[0] == '/' && strstr(path, "/../") == NULL &&
	       matches_patterns(strncmp(path, "/var/run/", 9) == 0 ? path + 4 : path);
}
