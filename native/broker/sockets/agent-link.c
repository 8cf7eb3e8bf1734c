/* The socket stream to the agent: the thread that serves it, and the requests that calls make over it. */
#include "sockets.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "bytes.h"
#include "clock.h"
#include "descriptors.h"
#include "map.h"

enum {
	/* The fields of CONNECT and LISTEN that precede the path. */
	REQUEST_HEADER_BYTES = 11,
	/* Locally these calls do not wait, and programs expect no EINTR from them. So only an outage justifies one. */
	SIGNAL_DELAY_MS = 2000,
};

pthread_mutex_t sockets_lock = PTHREAD_MUTEX_INITIALIZER;

static struct link agent;
static int node_proc, wakeup;
/* The pending requests by ID. */
static struct map requests;

static void handle_result(const struct frame *frame)
{
	struct socket_request *request = map_remove(&requests, frame->job);
	if (request == NULL)
		return;
	request->result = read_u16(frame->payload);
	pthread_cond_signal(&request->answered);
}

static void handle_frame(const struct frame *frame)
{
	switch (frame->type) {
	case FRAME_SOCKET_RULES:
		set_socket_rules(node_proc, frame->payload, frame->length);
		break;
	case FRAME_PING:
		link_send(&agent, frame->job, FRAME_PONG, NULL, 0);
		break;
	case FRAME_SOCKET_RESULT:
		handle_result(frame);
		break;
	case FRAME_ACCEPT:
		handle_accept(read_u32(frame->payload), frame->job);
		break;
	case FRAME_RESET:
		handle_server_reset(frame->job);
		/* fallthrough */
	default:
		handle_connection_frame(frame);
	}
}

static bool receive_frames(void)
{
	struct frame frame;
	char reason[FRAME_REASON_BYTES];
	if (link_receive(&agent) != LINK_OPEN)
		return false;
	for (;;) {
		enum frame_read_result result = link_peek_frame(&agent, &frame, reason);
		if (result == FRAME_PARTIAL || result == FRAME_INVALID)
			return result == FRAME_PARTIAL;
		handle_frame(&frame);
		link_consume_frame(&agent, &frame);
	}
}

static bool poll_once(struct watch_list *list)
{
	list->count = 0;
	int wakeup_index = watch_add(list, wakeup, POLLIN);
	int agent_index =
		watch_add(list, agent.input, buffer_length(&agent.queued) > 0 ? POLLIN | POLLOUT : POLLIN);
	watch_connections(list, &agent);
	pthread_mutex_unlock(&sockets_lock);
	poll(list->entries, list->count, -1);
	pthread_mutex_lock(&sockets_lock);
	if (watch_is_ready(list, wakeup_index))
		eventfd_read(wakeup, &(eventfd_t){0});
	if (watch_is_ready(list, agent_index) && !receive_frames())
		return false;
	serve_connections(list, &agent);
	return link_flush(&agent) == LINK_OPEN;
}

static void *serve_link(void *list)
{
	pthread_mutex_lock(&sockets_lock);
	while (poll_once(list))
		continue;
	_exit(0);
}

void start_agent_link(int proc, int stream)
{
	static struct watch_list list;
	pthread_t thread;
	node_proc = proc;
	agent.input = agent.output = stream;
	set_nonblocking(stream);
	wakeup = eventfd(0, EFD_NONBLOCK);
	if (stream < 0 || wakeup < 0 || pthread_create(&thread, NULL, serve_link, &list) != 0)
		_exit(1);
}

uint32_t next_socket_id(void)
{
	static _Atomic uint32_t last_id = 1;
	return atomic_fetch_add(&last_id, 2) + 2;
}

void send_request(struct socket_request *request, uint32_t id, const struct call *call,
                  const struct endpoint *endpoint)
{
	uint8_t payload[REQUEST_HEADER_BYTES + PATH_MAX];
	size_t path_bytes = strlen(endpoint->path);
	write_u32(payload, call->command);
	payload[4] = endpoint->flags;
	write_u16(payload + 5, endpoint->port);
	write_u32(payload + 7, endpoint->inode);
	memcpy(payload + REQUEST_HEADER_BYTES, endpoint->path, path_bytes);
	*request = (struct socket_request){id, RESULT_PENDING, PTHREAD_COND_INITIALIZER};
	pthread_mutex_lock(&sockets_lock);
	map_put(&requests, id, request);
	send_frame(id, call->kind == CALL_CONNECT ? FRAME_CONNECT : FRAME_LISTEN, payload,
	           REQUEST_HEADER_BYTES + path_bytes);
	pthread_mutex_unlock(&sockets_lock);
}

int await_result(struct socket_request *request, int timeout_ms)
{
	pthread_mutex_lock(&sockets_lock);
	while (request->result == RESULT_PENDING && await_condition(&request->answered, timeout_ms))
		continue;
	int result = request->result;
	pthread_mutex_unlock(&sockets_lock);
	return result;
}

int await_result_interruptibly(struct socket_request *request, const struct call *call)
{
	do {
		int result = await_result(request, SIGNAL_DELAY_MS);
		if (result != RESULT_PENDING)
			return result;
	} while (is_call_pending(call) && !has_pending_signal(call));
	pthread_mutex_lock(&sockets_lock);
	map_remove(&requests, request->id);
	pthread_mutex_unlock(&sockets_lock);
	return ERESTARTSYS;
}

int refuse_call(const struct call *call, const char *reason)
{
	pthread_mutex_lock(&sockets_lock);
	send_refusal(call->command, reason);
	pthread_mutex_unlock(&sockets_lock);
	return EACCES;
}

void send_refusal(uint32_t command, const char *reason)
{
	send_frame(command, FRAME_NOTICE, reason, strlen(reason));
}

void send_frame(uint32_t id, uint8_t type, const void *payload, size_t length)
{
	link_send(&agent, id, type, payload, length);
	link_flush(&agent);
	if (buffer_length(&agent.queued) > 0)
		wake_agent_link();
}

void wake_agent_link(void)
{
	eventfd_write(wakeup, 1);
}

bool await_condition(pthread_cond_t *condition, int timeout_ms)
{
	int64_t deadline_ms = wall_clock_ms() + timeout_ms;
	struct timespec deadline = {deadline_ms / 1000, deadline_ms % 1000 * 1000 * 1000};
	return pthread_cond_timedwait(condition, &sockets_lock, &deadline) == 0;
}
