/*
 * Relays the data of forwarded connections. Each direction ends by itself, and a TCP connection that ends in any other
 * way is reset, so that truncated data never looks complete.
 */
#include "connections.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <unistd.h>

#include "broker/calls/landlock.h"
#include "descriptors.h"
#include "map.h"
#include "memory.h"

enum { CREDIT_BATCH_BYTES = STREAM_WINDOW_BYTES / 4 };

struct connection {
	struct connection *next;
	uint32_t id;
	uint32_t command;
	/* The relay socket, or -1 until it is attached. */
	int socket;
	int watch_index;
	/* How many more bytes the agent accepts, and whether the socket has reached end of file. */
	uint64_t credit_bytes;
	bool has_sent_eof;
	struct write_barrier write_barrier;
	/*
	 * The agent's data that the socket has not accepted yet, and how much it has accepted since the last
	 * CREDIT.
	 */
	struct buffer pending;
	size_t delivered_bytes;
	bool has_received_eof;
	bool is_shut_down;
	/* The errno of a failed write, or 0. What the command has sent before is still forwarded. */
	int write_error;
	/* Whether the agent has reset the connection, and whether this end must do so. */
	bool is_reset;
	bool has_failed;
};

static struct connection *connections;
static struct map connections_by_id;

int request_connection(struct socket_request *request, const struct call *call,
                       const struct endpoint *endpoint)
{
	if (may_be_landlocked(call))
		return refuse_call(call, "cannot forward a connection from a Landlock sandbox");
	uint32_t id = next_socket_id();
	pthread_mutex_lock(&sockets_lock);
	add_connection(id, call->command);
	pthread_mutex_unlock(&sockets_lock);
	send_request(request, id, call, endpoint);
	return 0;
}

void add_connection(uint32_t id, uint32_t command)
{
	struct connection *connection = allocate(1, sizeof *connection);
	*connection = (struct connection){
		.next = connections,
		.id = id,
		.command = command,
		.socket = -1,
		.watch_index = -1,
		.credit_bytes = STREAM_WINDOW_BYTES,
		.write_barrier = {write_sequences, command, 0},
	};
	connections = connection;
	map_put(&connections_by_id, id, connection);
}

/* Sets whether closing the socket resets its connection. This also applies if the broker is killed. */
static void set_reset_on_close(int socket, bool is_on)
{
	setsockopt(socket, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = is_on}, sizeof(struct linger));
}

void attach_connection(uint32_t id, int socket)
{
	if (socket >= 0) {
		set_nonblocking(socket);
		set_reset_on_close(socket, true);
		set_socket_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
	}
	pthread_mutex_lock(&sockets_lock);
	struct connection *connection = map_get(&connections_by_id, id);
	connection->socket = socket;
	connection->has_failed = socket < 0;
	pthread_mutex_unlock(&sockets_lock);
	wake_agent_link();
}

/* Writes to the relay socket, and returns how many bytes are done with. A socket that has failed takes all. */
static size_t write_socket(struct connection *self, const uint8_t *bytes, size_t length)
{
	if (self->write_error != 0)
		return length;
	ssize_t written = write(self->socket, bytes, length);
	if (written < 0 && errno == EAGAIN)
		return 0;
	if (written < 0) {
		self->write_error = errno;
		return length;
	}
	self->delivered_bytes += (size_t)written;
	return (size_t)written;
}

static void handle_data(struct connection *self, const uint8_t *bytes, size_t length)
{
	bool is_next = self->socket >= 0 && buffer_length(&self->pending) == 0;
	size_t written = is_next ? write_socket(self, bytes, length) : 0;
	buffer_append(&self->pending, bytes + written, length - written);
}

void handle_connection_frame(const struct frame *frame)
{
	struct connection *self = map_get(&connections_by_id, frame->job);
	if (self == NULL)
		return;
	if (frame->type == FRAME_DATA || frame->type == FRAME_FRAGMENT)
		handle_data(self, frame->payload + 1, frame->length - 1);
	else if (frame->type == FRAME_CREDIT)
		self->credit_bytes += decode_credit_frame(frame->payload).bytes;
	self->has_received_eof |= frame->type == FRAME_EOF;
	self->is_reset |= frame->type == FRAME_RESET;
}

void watch_connections(struct watch_list *list, const struct link *link)
{
	for (struct connection *each = connections; each != NULL; each = each->next) {
		bool has_room = each->is_reset || (each->credit_bytes > 0 && !link_is_congested(link));
		int events = (has_room && !each->has_sent_eof ? POLLIN : 0) |
		             (buffer_length(&each->pending) > 0 ? POLLOUT : 0);
		each->watch_index =
			each->socket < 0 || events == 0 ? -1 : watch_add(list, each->socket, (short)events);
	}
}

/* Reads the relay socket once, and sends the result to the agent. Returns true if there may be more to read. */
static bool read_socket(struct connection *self, struct link *link)
{
	/* The payload of DATA begins with the stream number, which is 0. */
	static uint8_t payload[1 + DATA_BYTES_MAX];
	struct iovec data = {payload + 1, self->is_reset ? 1 : MIN(self->credit_bytes, DATA_BYTES_MAX)};
	struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1};
	/* Data for a reset connection stays unread, so that closing resets even a Unix socket. */
	ssize_t length = recvmsg(self->socket, &message, self->is_reset ? MSG_PEEK : 0);
	if (length >= 0)
		send_write_barrier(&self->write_barrier, link, self->id);
	if (length > 0 && !self->is_reset) {
		link_send(link, self->id, FRAME_DATA, payload, 1 + (size_t)length);
		self->credit_bytes -= (size_t)length;
	} else if (length == 0 && self->write_error != ECONNRESET) {
		/* The kernel reports a reset only once. If a write got that error, this is no real end of file. */
		link_send_byte(link, self->id, FRAME_EOF, 0);
		self->has_sent_eof = true;
	} else
		self->has_failed = length >= 0 || errno != EAGAIN;
	if (message.msg_flags & MSG_CTRUNC)
		send_refusal(self->command, "cannot pass a file descriptor over a forwarded Unix socket");
	return length == DATA_BYTES_MAX;
}

static void serve_connection(struct connection *self, const struct watch_list *list, struct link *link)
{
	struct buffer *pending = &self->pending;
	struct pollfd watch = self->watch_index < 0 ? (struct pollfd){0} : list->entries[self->watch_index];
	if (watch.revents != 0 && buffer_length(pending) > 0)
		buffer_consume(pending, write_socket(self, buffer_front(pending), buffer_length(pending)));
	if (self->has_received_eof && !self->is_shut_down && buffer_length(pending) == 0) {
		set_reset_on_close(self->socket, false);
		shutdown(self->socket, SHUT_WR);
		self->is_shut_down = true;
	}
	if (watch.events & POLLIN && watch.revents & ~POLLOUT)
		while (read_socket(self, link) && self->credit_bytes > 0 && !link_is_congested(link))
			continue;
	if (self->delivered_bytes >= CREDIT_BATCH_BYTES) {
		link_send_credit(link, self->id, 0, self->delivered_bytes);
		self->delivered_bytes = 0;
	}
	self->has_failed |= (self->has_sent_eof && self->write_error != 0) ||
	                    (self->is_reset && buffer_length(pending) == 0);
}

static void close_connection(struct connection *self, struct link *link)
{
	if (self->has_failed && !self->is_reset)
		link_send(link, self->id, FRAME_RESET, NULL, 0);
	map_remove(&connections_by_id, self->id);
	close_descriptor(&self->socket);
	buffer_free(&self->pending);
	free(self);
}

void serve_connections(const struct watch_list *list, struct link *link)
{
	for (struct connection **at = &connections, *each; (each = *at) != NULL;) {
		if (each->socket >= 0)
			serve_connection(each, list, link);
		if (each->has_failed || (each->has_sent_eof && each->is_shut_down)) {
			*at = each->next;
			close_connection(each, link);
		} else
			at = &each->next;
	}
}
