/* Performs listen(2), after the agent has begun to listen at the same port or path on the local node. */
#include "listen.h"

#include <errno.h>
#include <stdio.h>

#include "agent-link.h"
#include "descriptors.h"
#include "node-sockets.h"
#include "servers.h"

static bool is_ephemeral_port(int proc, unsigned port)
{
	char range[32];
	unsigned first, last;
	read_small_file(proc, "sys/net/ipv4/ip_local_port_range", range, sizeof range);
	return sscanf(range, "%u %u", &first, &last) == 2 && port >= first && port <= last;
}

/* Fills in the endpoint of a TCP server. Returns the same results as describe_server. */
static int describe_tcp_server(const struct call *call, int socket, union address *name,
                               struct endpoint *endpoint)
{
	set_endpoint_address(endpoint, name);
	if (endpoint->flags == 0 || !is_unused_tcp_socket(socket) || !shares_namespace(call, "net"))
		return LEAVE_TO_KERNEL;
	/* An unbound socket gets its port from listen(2). */
	if (name->ipv4.sin_port == 0 && (listen(socket, (int)call->arguments[1]) < 0 ||
	                                 getsockname(socket, &name->any, &(socklen_t){sizeof *name}) < 0))
		return errno;
	endpoint->port = ntohs(name->ipv4.sin_port);
	if (name->any.sa_family == AF_INET6 && IN6_IS_ADDR_UNSPECIFIED(&name->ipv6.sin6_addr) &&
	    get_socket_option(socket, IPPROTO_IPV6, IPV6_V6ONLY) == 0)
		endpoint->flags |= ENDPOINT_IPV4;
	if (is_ephemeral_port(call->proc, endpoint->port))
		endpoint->flags |= ENDPOINT_EPHEMERAL;
	return is_node_port(endpoint->port) ? LEAVE_TO_KERNEL : 0;
}

/* Fills in the server's endpoint and file. Returns 0 if the broker must track it, and otherwise the call's result. */
static int describe_server(const struct call *call, int socket, struct server *server)
{
	union address name = {.storage = {0}};
	struct endpoint *endpoint = &server->endpoint;
	if (get_socket_option(socket, SOL_SOCKET, SO_ACCEPTCONN) != 0 ||
	    get_socket_option(socket, SOL_SOCKET, SO_TYPE) != SOCK_STREAM ||
	    getsockname(socket, &name.any, &(socklen_t){sizeof name}) < 0)
		return LEAVE_TO_KERNEL;
	if (name.any.sa_family != AF_UNIX)
		return describe_tcp_server(call, socket, &name, endpoint);
	if (name.local.sun_path[0] == '\0')
		return LEAVE_TO_KERNEL;
	if (!open_named_file(call, name.local.sun_path, &server->file, endpoint->path))
		return fail_inspection(call);
	endpoint->flags = ENDPOINT_UNIX;
	endpoint->inode = (uint32_t)server->file.status.st_ino;
	if (is_node_path(endpoint->path))
		return LEAVE_TO_KERNEL;
	if (server->file.descriptor >= 0)
		return 0;
	refuse_call(call, "cannot forward a Unix socket whose path has changed between bind and listen");
	return LEAVE_TO_KERNEL;
}

/* Asks the agent to listen too, and then listens on the socket. Returns the result of the call. */
static int start_listening(const struct call *call, int socket, struct server *server)
{
	struct socket_request request;
	int result = ENOENT;
	if (!is_runtime_path(server->endpoint.path)) {
		send_request(&request, server->id, call, &server->endpoint);
		result = await_result_interruptibly(&request, call);
	}
	if (result == EADDRINUSE || result == ERESTARTSYS)
		return result;
	/* The agent may already have accepted a connection, so do not wait for the command to be scheduled. */
	if (listen(socket, (int)call->arguments[1]) < 0)
		return errno;
	mark_listening(server, result == 0);
	/* Repeating the call gives clients of a Unix socket the command's credentials rather than the broker's. */
	return LEAVE_TO_KERNEL;
}

int listen_and_serve(const struct call *call)
{
	struct server server = {.command = call->command, .proc = call->proc, .file.descriptor = -1};
	set_attempt_in_progress(call, true);
	int socket = duplicate_descriptor(call);
	int result = socket < 0 ? fail_inspection(call) : describe_server(call, socket, &server);
	bool is_tracked = result == 0 && add_server(&server, socket);
	if (result == 0)
		result = is_tracked ? start_listening(call, socket, &server) : errno;
	close_descriptor(&socket);
	set_attempt_in_progress(call, false);
	respond(call, result);
	if (is_tracked)
		serve_until_closed(&server);
	close_descriptor(&server.file.descriptor);
	return result;
}
