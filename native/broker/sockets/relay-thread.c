/* Polls the socket stream and the relay sockets, and passes each frame to its request, server or connection. */
#include "relay-thread.h"

#include <pthread.h>
#include <unistd.h>

#include "connections.h"
#include "node-sockets.h"
#include "servers.h"

static struct link *agent;
static int node_proc;

static void handle_frame(const struct frame *frame)
{
	switch (frame->type) {
	case FRAME_SOCKET_RULES:
		set_socket_rules(node_proc, frame->payload, frame->length);
		break;
	case FRAME_PING:
		link_send(agent, frame->job, FRAME_PONG, NULL, 0);
		break;
	case FRAME_SOCKET_RESULT:
		handle_socket_result(frame);
		break;
	case FRAME_ACCEPT:
		handle_accept(decode_accept_frame(frame->payload).listener_id, frame->job);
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
	if (link_receive(agent, NULL) != LINK_OPEN)
		return false;
	for (;;) {
		enum frame_read_result result = link_peek_frame(agent, &frame);
		if (result == FRAME_PARTIAL || result == FRAME_INVALID)
			return result == FRAME_PARTIAL;
		handle_frame(&frame);
		link_consume_frame(agent, &frame);
	}
}

static void *run_relay(void *argument)
{
	struct watch_list *list = argument;
	pthread_mutex_lock(&sockets_lock);
	do {
		list->count = 0;
		watch_connections(list, agent);
		if (poll_agent_link(list) && !receive_frames())
			break;
		serve_connections(list, agent);
	} while (link_flush(agent) == LINK_OPEN);
	_exit(0);
}

void start_relay_thread(int proc, int stream)
{
	static struct watch_list list;
	pthread_t thread;
	node_proc = proc;
	agent = open_agent_link(stream);
	if (agent == NULL || pthread_create(&thread, NULL, run_relay, &list) != 0)
		_exit(1);
}
