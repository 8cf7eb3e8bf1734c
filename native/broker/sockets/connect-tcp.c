/*
 * Connects a command to a port on the caller's loopback. The agent connects first, so that the command gets the real
 * error. The command's socket then connects to a listener that exists only for that moment.
 *
 * If the agent is slow to respond, as in an outage, the connection is _deferred_: the listener drops the command's
 * SYN, so that the command waits in the kernel, where its timeouts and signals work. On success, the relay socket
 * completes the handshake as a simultaneous open (RFC 9293, section 3.5).
 */
#include "connect-tcp.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/calls/file-calls.h"
#include "connections.h"
#include "descriptors.h"
#include "servers.h"

enum {
	/*
	 * How long to wait for the agent's response before deferring the handshake. Deferring is a last
	 * resort, because a refusal then takes effect only when the SYN is retransmitted.
	 */
	DEFER_BLOCKING_MS = 2000,
	DEFER_NONBLOCKING_MS = 500,
	/* How often the SYN is retransmitted: the kernel's maximum, which lasts about four hours. */
	SYN_RETRIES_MAX = 127,
};

/* A connection that is being established. Descriptors are -1 while they are not open. */
struct handshake {
	struct socket_request request;
	/* The duplicate of the command's socket, and its inode. */
	int socket;
	struct stat status;
	bool is_blocking;
	/* The temporary listener, and its address. */
	int listener;
	union address address;
	int relay;
	bool is_deferred;
};

/* Returns a socket that is bound to `address`, or -1. Stores the port if the kernel has chosen it. */
static int bind_socket(union address *address)
{
	int bound = socket(address->any.sa_family, SOCK_STREAM, 0);
	set_socket_option(bound, SOL_SOCKET, SO_REUSEADDR, 1);
	set_socket_option(bound, IPPROTO_IPV6, IPV6_V6ONLY, 0);
	if (bind(bound, &address->any, sizeof *address) < 0 ||
	    getsockname(bound, &address->any, &(socklen_t){sizeof *address}) < 0)
		close_descriptor(&bound);
	return bound;
}

/* Returns the loopback address that a connection to `address`, which may be a wildcard, goes to. */
static union address to_loopback(union address address)
{
	if (address.any.sa_family == AF_INET)
		address.ipv4.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	else
		address.ipv6.sin6_addr.s6_addr32[3] =
			htonl(classify_address(&address) == ENDPOINT_IPV4 ? INADDR_LOOPBACK : 1);
	return address;
}

static bool open_listener(struct handshake *self, in_port_t port)
{
	close_descriptor(&self->listener);
	self->address.ipv4.sin_port = port;
	self->listener = bind_socket(&self->address);
	if (self->listener < 0)
		return false;
	if (self->is_deferred) {
		/* Drop every packet for its TTL. Recent kernels let only root attach a filter to a TCP socket. */
		set_socket_option(self->listener, IPPROTO_IP, IP_MINTTL, UINT8_MAX);
		set_socket_option(self->listener, IPPROTO_IPV6, IPV6_MINHOPCOUNT, UINT8_MAX);
		self->relay = bind_socket(&self->address);
	}
	return listen(self->listener, SOMAXCONN) == 0;
}

/* Starts to connect the command's socket without waiting. Returns false and sets errno on failure. */
static bool send_syn(struct handshake *self)
{
	/* Reusing a port keeps connections in TIME_WAIT from occupying all ports of the node. */
	static _Atomic in_port_t last_port;
	if ((self->is_deferred || !open_listener(self, last_port)) && !open_listener(self, 0))
		return false;
	/* A refused connection still retransmits its SYN, which the next listener must not accept. */
	if (!self->is_deferred)
		last_port = self->address.ipv4.sin_port;
	set_socket_option(self->socket, IPPROTO_TCP, TCP_FASTOPEN_CONNECT, 0);
	if (self->is_deferred)
		set_socket_option(self->socket, IPPROTO_TCP, TCP_SYNCNT, SYN_RETRIES_MAX);
	ioctl(self->socket, FIONBIO, &(int){1});
	bool is_sent =
		connect(self->socket, &self->address.any, sizeof self->address) == 0 || errno == EINPROGRESS;
	ioctl(self->socket, FIONBIO, &(int){!self->is_blocking});
	return is_sent;
}

/*
 * Returns whether the peer of `socket` is `other`. Any user of the node can connect to the listener, but only
 * one live connection can have the command's address.
 */
static bool is_connected_to(int socket, int other)
{
	union address peer = {.storage = {0}}, name = {.storage = {0}};
	socklen_t length = sizeof peer;
	return getpeername(socket, &peer.any, &length) == 0 && getsockname(other, &name.any, &length) == 0 &&
	       memcmp(&peer, &name, length) == 0;
}

/* Returns the other end of the command's socket, or -1 if that socket has failed. */
static int accept_relay(const struct handshake *self)
{
	struct pollfd watched[] = {{.fd = self->listener, .events = POLLIN}, {.fd = self->socket}};
	while (poll(watched, 2, -1) > 0 && watched[1].revents == 0) {
		int relay = accept(self->listener, NULL, NULL);
		if (relay < 0 && errno != ECONNABORTED)
			break;
		if (is_connected_to(relay, self->socket) && is_connected_to(self->socket, relay))
			return relay;
		close(relay);
	}
	return -1;
}

/*
 * Requests a connection from the agent, and starts to connect the command's socket. Returns the result of the
 * call.
 */
static int begin_handshake(const struct call *call, struct handshake *self)
{
	struct endpoint endpoint = {.port = ntohs(call->address.ipv4.sin_port)};
	set_endpoint_address(&endpoint, &call->address);
	if ((self->socket = duplicate_descriptor(call)) < 0 || fstat(self->socket, &self->status) < 0)
		return fail_inspection(call);
	/* A sandbox with a network of its own keeps its own loopback. */
	if (!is_unused_tcp_socket(self->socket) || !shares_namespace(call, "net") ||
	    get_socket_option(self->socket, SOL_SOCKET, SO_DOMAIN) != call->address.any.sa_family)
		return LEAVE_TO_KERNEL;
	int result = find_tcp_server(call->command, &endpoint);
	if (result != 0 || (result = request_connection(&self->request, call, &endpoint)) != 0)
		return result == LEAVE_TO_KERNEL ? report_connection(call) : result;
	self->is_blocking = (fcntl(self->socket, F_GETFL) & O_NONBLOCK) == 0;
	result = await_result(&self->request, self->is_blocking ? DEFER_BLOCKING_MS : DEFER_NONBLOCKING_MS);
	self->is_deferred = result == RESULT_PENDING;
	if (result > 0)
		return result;
	if (!send_syn(self)) {
		close_descriptor(&self->relay);
		return errno;
	}
	if (!self->is_deferred && (self->relay = accept_relay(self)) < 0)
		return ECONNABORTED;
	/* On a connecting socket, the kernel ignores the address and waits for the handshake. */
	return self->is_blocking ? LEAVE_TO_KERNEL : EINPROGRESS;
}

/* Responds to the call, and completes its handshake later. Returns false if the agent or the command gives up. */
static bool finish_deferred_handshake(struct call call, struct handshake *self, int response)
{
	struct stat status;
	union address name;
	int result;
	/* The thread may exit before the handshake ends. */
	call.thread_id = read_process_id(&call);
	respond(&call, response);
	while ((result = await_result(&self->request, INT_MAX)) == RESULT_PENDING)
		continue;
	/* Once the command's socket has closed or failed, another user could have its address. */
	int socket = duplicate_descriptor(&call);
	bool is_connected = result == 0 && fstat(socket, &status) == 0 &&
	                    status.st_ino == self->status.st_ino && !is_unused_tcp_socket(socket) &&
	                    getsockname(socket, &name.any, &(socklen_t){sizeof name}) == 0 &&
	                    connect(self->relay, &name.any, sizeof name) == 0;
	close_descriptor(&socket);
	return is_connected;
}

int connect_tcp(const struct call *call)
{
	struct handshake self = {.listener = -1, .relay = -1, .address = to_loopback(call->address)};
	set_attempt_in_progress(call, true);
	int result = begin_handshake(call, &self);
	/* Close before responding, so that the command's own close is the last one. */
	close_descriptor(&self.socket);
	set_attempt_in_progress(call, false);
	if (self.is_deferred && !finish_deferred_handshake(*call, &self, result))
		close_descriptor(&self.relay);
	close_descriptor(&self.listener);
	if (self.request.id != 0)
		attach_connection(self.request.id, self.relay);
	return result;
}
