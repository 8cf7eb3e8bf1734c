/* Sends messages to the remote node and lines to the agent, from any thread. */
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/eventfd.h>

#include "server.h"

void send_message(struct server *server, enum message_type type, const void *header, size_t header_length,
                  const void *rest, size_t rest_length)
{
	pthread_mutex_lock(&server->lock);
	wire_send(&server->wire, type, header, header_length, rest, rest_length);
	server->invalidation_count += type == MESSAGE_INVALIDATE;
	pthread_mutex_unlock(&server->lock);
}

bool flush_messages(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	bool is_connected = wire_flush(&server->wire);
	if (!wire_is_congested(&server->wire))
		pthread_cond_broadcast(&server->can_send);
	pthread_mutex_unlock(&server->lock);
	return is_connected;
}

bool flush_worker_messages(struct server *server, const atomic_bool *is_interrupted)
{
	pthread_mutex_lock(&server->lock);
	wire_flush(&server->wire);
	/* The main thread sends the rest, or finds that the node has disconnected. */
	if (buffer_length(&server->wire.queued) > 0)
		wake_main_thread(server);
	while (wire_is_congested(&server->wire) && !*is_interrupted)
		pthread_cond_wait(&server->can_send, &server->lock);
	bool can_send = !wire_is_congested(&server->wire);
	if (can_send)
		pthread_cond_broadcast(&server->can_send);
	pthread_mutex_unlock(&server->lock);
	return can_send;
}

void wake_main_thread(const struct server *server)
{
	eventfd_write(server->wakeup, 1);
}

void send_to_agent(uint32_t id, const char *format, ...)
{
	char text[2 * PATH_MAX];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	for (char *at = text; *at != '\0'; at += 1)
		if (iscntrl((unsigned char)*at))
			*at = '?';
	printf("%u %s\n", id, text);
	if (id == 0)
		fflush(stdout);
}
