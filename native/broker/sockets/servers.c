/*
 * Tracks the commands' listening sockets, and passes them the connections that the agent accepts.
 *
 * Nothing reports that a socket has been closed. So each server's thread polls for that, and every decision checks
 * again: a stale entry could lead a connection to whichever service of the node has the port by now.
 */
#include "servers.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/param.h>
#include <unistd.h>

#include "bytes.h"
#include "connections.h"
#include "descriptors.h"
#include "map.h"

/*
 * The bounds of the pause between two checks. It starts short and doubles, because many servers only test
 * whether a port is free.
 */
enum { POLL_MS_MIN = 2, POLL_MS_MAX = 250 };
/*
 * The pause per server, which raises the upper bound if there are very many, so that their total cost stays
 * bounded.
 */
enum { POLL_MS_PER_SERVER = 2 };

static struct map servers;

/*
 * Returns whether the server's socket still listens. An epoll instance forgets a socket when its last
 * descriptor closes, and reports a hangup after shutdown(2).
 */
static bool is_socket_listening(const struct server *server)
{
	char path[32], text[256];
	snprintf(path, sizeof path, "self/fdinfo/%d", server->watch);
	read_small_file(server->proc, path, text, sizeof text);
	return (text[0] == '\0' || strstr(text, "\ntfd:") != NULL) &&
	       epoll_wait(server->watch, &(struct epoll_event){0}, 1, 0) == 0;
}

/* Returns true if the server listens. If it has closed, tells the agent, ahead of any request for the same port. */
static bool check_server(struct server *server)
{
	if (server->is_listening && !is_socket_listening(server)) {
		server->is_listening = false;
		send_frame(server->id, FRAME_RESET, NULL, 0);
	}
	return server->is_listening;
}

bool add_server(struct server *server, int socket)
{
	server->id = next_socket_id();
	server->changed = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
	server->watch = epoll_create1(0);
	if (server->watch < 0 ||
	    epoll_ctl(server->watch, EPOLL_CTL_ADD, socket, &(struct epoll_event){0}) < 0) {
		close_descriptor(&server->watch);
		return false;
	}
	/* This withdraws a closed predecessor. */
	find_tcp_server(server->command, &server->endpoint);
	pthread_mutex_lock(&sockets_lock);
	map_put(&servers, server->id, server);
	pthread_mutex_unlock(&sockets_lock);
	return true;
}

void mark_listening(struct server *server, bool is_forwarded)
{
	pthread_mutex_lock(&sockets_lock);
	server->is_listening = true;
	server->is_forwarded = is_forwarded;
	pthread_mutex_unlock(&sockets_lock);
}

/* Returns the IPv4 address at which a connection to the endpoint arrives. */
static in_addr_t get_destination(const struct endpoint *endpoint)
{
	return endpoint->path[0] == '\0' ? htonl(INADDR_LOOPBACK) : inet_addr(endpoint->path);
}

/* Returns a socket that is connected to the server, or -1. Waits while the server's backlog is full. */
static int connect_to_server(const struct server *server)
{
	uint16_t port = htons(server->endpoint.port);
	union address address = get_file_address(server->file.descriptor);
	if (server->endpoint.flags & ENDPOINT_IPV4)
		address.ipv4 = (struct sockaddr_in){AF_INET, port, {get_destination(&server->endpoint)}, {0}};
	else if (server->endpoint.flags & ENDPOINT_IPV6)
		address.ipv6 = (struct sockaddr_in6){AF_INET6, port, 0, IN6ADDR_LOOPBACK_INIT, 0};
	int relay = socket(address.any.sa_family, SOCK_STREAM, 0);
	if (connect(relay, &address.any, sizeof address.local) < 0)
		close_descriptor(&relay);
	return relay;
}

static void deliver_connection(struct server *server)
{
	uint32_t id = read_u32(buffer_front(&server->backlog));
	bool is_listening = server->is_listening;
	buffer_consume(&server->backlog, sizeof id);
	pthread_mutex_unlock(&sockets_lock);
	attach_connection(id, is_listening ? connect_to_server(server) : -1);
	pthread_mutex_lock(&sockets_lock);
}

void serve_until_closed(struct server *server)
{
	pthread_mutex_lock(&sockets_lock);
	for (int pause_ms = POLL_MS_MIN; check_server(server) || buffer_length(&server->backlog) > 0;) {
		if (buffer_length(&server->backlog) > 0)
			deliver_connection(server);
		else if (!await_condition(&server->changed, pause_ms))
			pause_ms =
				MIN(2 * pause_ms, MAX(POLL_MS_MAX, POLL_MS_PER_SERVER * (int)servers.count));
	}
	map_remove(&servers, server->id);
	/* The agent may listen although the call has failed. */
	send_frame(server->id, FRAME_RESET, NULL, 0);
	pthread_mutex_unlock(&sockets_lock);
	close(server->watch);
	buffer_free(&server->backlog);
}

int find_tcp_server(uint32_t command, const struct endpoint *endpoint)
{
	int result = 0;
	struct server *each;
	pthread_mutex_lock(&sockets_lock);
	for (size_t cursor = 0; endpoint->port != 0 && (each = map_next(&servers, &cursor)) != NULL;) {
		if (each->endpoint.port != endpoint->port || !check_server(each))
			continue;
		if (each->endpoint.path[0] != '\0' &&
		    get_destination(&each->endpoint) != get_destination(endpoint))
			continue;
		bool is_own = each->command == command;
		/* The way through the agent would end at a forwarded server too. */
		if (each->endpoint.flags & endpoint->flags && (is_own || each->is_forwarded))
			result = LEAVE_TO_KERNEL;
		else if (is_own && result == 0)
			result = ECONNREFUSED;
	}
	pthread_mutex_unlock(&sockets_lock);
	return result;
}

bool has_unix_server(const struct stat *status)
{
	bool is_found = false;
	struct server *each;
	pthread_mutex_lock(&sockets_lock);
	for (size_t cursor = 0; !is_found && (each = map_next(&servers, &cursor)) != NULL;)
		is_found = each->file.status.st_ino == status->st_ino &&
		           each->file.status.st_dev == status->st_dev && check_server(each);
	pthread_mutex_unlock(&sockets_lock);
	return is_found;
}

void handle_accept(uint32_t server_id, uint32_t connection_id)
{
	struct server *server = map_get(&servers, server_id);
	if (server == NULL) {
		send_frame(connection_id, FRAME_RESET, NULL, 0);
		return;
	}
	add_connection(connection_id, server->command);
	write_u32(buffer_reserve(&server->backlog, sizeof connection_id), connection_id);
	buffer_commit(&server->backlog, sizeof connection_id);
	pthread_cond_signal(&server->changed);
}

void handle_server_reset(uint32_t id)
{
	struct server *server = map_get(&servers, id);
	if (server != NULL)
		server->is_forwarded = false;
}
