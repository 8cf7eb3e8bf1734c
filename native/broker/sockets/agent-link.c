/* Sends frames to the agent from any thread, and matches results with their requests. */
#include "agent-link.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/eventfd.h>

#include "clock.h"
#include "descriptors.h"
#include "map.h"

enum {
	/*
	 * How long a request waits before a signal may interrupt it. Locally these calls do not wait, and
	 * programs expect no EINTR from them. So only an outage justifies one.
	 */
	SIGNAL_DELAY_MS = 2000,
};

pthread_mutex_t sockets_lock = PTHREAD_MUTEX_INITIALIZER;
struct write_sequences *write_sequences;

static struct link agent;
static int wakeup;
/* The pending requests by ID. */
static struct map requests;

struct link *open_agent_link(int stream)
{
	agent.input = agent.output = stream;
	set_nonblocking(stream);
	wakeup = eventfd(0, EFD_NONBLOCK);
	return stream < 0 || wakeup < 0 ? NULL : &agent;
}

bool poll_agent_link(struct watch_list *list)
{
	int wakeup_index = watch_add(list, wakeup, POLLIN);
	int agent_index =
		watch_add(list, agent.input, buffer_length(&agent.queued) > 0 ? POLLIN | POLLOUT : POLLIN);
	pthread_mutex_unlock(&sockets_lock);
	poll(list->entries, list->count, -1);
	pthread_mutex_lock(&sockets_lock);
	if (watch_is_ready(list, wakeup_index))
		eventfd_read(wakeup, &(eventfd_t){0});
	return watch_is_ready(list, agent_index);
}

void handle_socket_result(const struct frame *frame)
{
	struct socket_request *request = map_remove(&requests, frame->job);
	if (request == NULL)
		return;
	request->result = decode_socket_result_frame(frame->payload).error;
	pthread_cond_signal(&request->answered);
}

uint32_t next_socket_id(void)
{
	static _Atomic uint32_t last_id = 1;
	return atomic_fetch_add(&last_id, 2) + 2;
}

void send_request(struct socket_request *request, uint32_t id, const struct call *call,
                  const struct endpoint *endpoint)
{
	uint8_t payload[CONNECT_FRAME_BYTES + PATH_MAX];
	size_t path_bytes = strlen(endpoint->path);
	/* LISTEN has the same layout. */
	encode_connect_frame(payload, (struct connect_frame){call->command, endpoint->flags, endpoint->port,
	                                                     endpoint->inode});
	memcpy(payload + CONNECT_FRAME_BYTES, endpoint->path, path_bytes);
	*request = (struct socket_request){id, RESULT_PENDING, PTHREAD_COND_INITIALIZER};
	pthread_mutex_lock(&sockets_lock);
	map_put(&requests, id, request);
	send_write_barrier(&(struct write_barrier){write_sequences, call->command, 0}, &agent, id);
	send_frame(id, call->kind == CALL_CONNECT ? FRAME_CONNECT : FRAME_LISTEN, payload,
	           CONNECT_FRAME_BYTES + path_bytes);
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

int fail_inspection(const struct call *call)
{
	/* Never leave such a call to the kernel, because it might reach the node's own service. */
	return errno == EPERM || errno == EACCES
	               ? refuse_call(call,
	                             "cannot forward the sockets of a process that forbids ptrace access")
	               : errno;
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
