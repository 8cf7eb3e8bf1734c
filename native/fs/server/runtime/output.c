/* Sends messages to the remote node and lines to the agent, from any thread. */
#include "output.h"

#include <ctype.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Whether stdout holds more than queued events, which are not worth a wakeup of the agent. */
static atomic_bool has_unsent_lines;
static _Thread_local uint64_t thread_sent_bytes;

void send_message(struct output *output, enum message_type type, const void *header, size_t header_length,
                  const void *rest, size_t rest_length)
{
	pthread_mutex_lock(&output->lock);
	wire_send(&output->wire, type, header, header_length, rest, rest_length);
	output->invalidation_count += type == MESSAGE_INVALIDATE;
	pthread_mutex_unlock(&output->lock);
	thread_sent_bytes += header_length + rest_length;
}

void send_control(struct output *output, uint32_t id, const char *text)
{
	send_message(output, MESSAGE_CONTROL, &id, sizeof id, text, strlen(text) + 1);
}

void send_unless_congested(struct output *output, enum message_type type, const void *body, size_t length)
{
	pthread_mutex_lock(&output->lock);
	if (!wire_is_congested(&output->wire))
		wire_send(&output->wire, type, body, length, NULL, 0);
	pthread_mutex_unlock(&output->lock);
}

static bool concerns_file(const struct deferred_message *message, const void *nodeid)
{
	return message->label.nodeid == *(const uint64_t *)nodeid;
}

static bool is_block_of_file(const struct deferred_message *message, const void *nodeid)
{
	return message->label.type == MESSAGE_BLOCK && concerns_file(message, nodeid);
}

void send_content(struct output *output, struct message_label label, const void *header, size_t header_length,
                  const void *content, size_t length)
{
	struct wire *wire = &output->wire;
	pthread_mutex_lock(&output->lock);
	struct flow *flow = choose_flow(wire, label.command, header_length + length);
	if (flow != NULL)
		defer_message(wire, flow, label, header, header_length, content, length);
	else
		wire_send(wire, label.type, header, header_length, content, length);
	pthread_mutex_unlock(&output->lock);
	thread_sent_bytes += header_length + length;
}

uint64_t count_bytes_sent_by_thread(void)
{
	return thread_sent_bytes;
}

void expedite_content(struct output *output, uint64_t nodeid)
{
	pthread_mutex_lock(&output->lock);
	/* The node would discard the blocks anyway, and there may be many. */
	for (struct deferred_message *block;
	     (block = find_deferred_message(&output->wire, is_block_of_file, &nodeid)) != NULL;)
		cancel_deferred_message(&output->wire, block);
	struct flow *flow = find_flow_to_follow(&output->wire, concerns_file, &nodeid);
	if (flow != NULL)
		expedite_flow(&output->wire, flow);
	pthread_mutex_unlock(&output->lock);
}

bool flush_messages(struct output *output)
{
	pthread_mutex_lock(&output->lock);
	bool is_connected = wire_flush(&output->wire);
	if (!wire_is_congested(&output->wire))
		pthread_cond_broadcast(&output->can_send);
	pthread_mutex_unlock(&output->lock);
	return is_connected;
}

bool flush_worker_messages(struct server *server, const atomic_bool *is_interrupted)
{
	pthread_mutex_lock(&server->output->lock);
	wire_flush(&server->output->wire);
	/* The main thread sends the rest, or finds that the node has disconnected. */
	if (buffer_length(&server->output->wire.queued) > 0)
		wake_main_thread(server);
	while (wire_is_congested(&server->output->wire) && !*is_interrupted)
		pthread_cond_wait(&server->output->can_send, &server->output->lock);
	bool can_send = !wire_is_congested(&server->output->wire);
	if (can_send)
		pthread_cond_broadcast(&server->output->can_send);
	pthread_mutex_unlock(&server->output->lock);
	return can_send;
}

void interrupt_flushes(struct output *output)
{
	pthread_mutex_lock(&output->lock);
	pthread_cond_broadcast(&output->can_send);
	pthread_mutex_unlock(&output->lock);
}

bool has_queued_messages(struct output *output)
{
	pthread_mutex_lock(&output->lock);
	bool has_messages = buffer_length(&output->wire.queued) > 0;
	pthread_mutex_unlock(&output->lock);
	return has_messages;
}

static void mask_control_characters(char *text)
{
	for (; *text != '\0'; text += 1)
		if (iscntrl((unsigned char)*text))
			*text = '?';
}

void queue_agent_event(const char *kind, uint32_t command, const char *text)
{
	char masked[PATH_MAX];
	snprintf(masked, sizeof masked, "%s", text);
	mask_control_characters(masked);
	printf("0 %s %u %s\n", kind, command, masked);
}

void send_to_agent(uint32_t id, const char *format, ...)
{
	char text[2 * PATH_MAX];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	mask_control_characters(text);
	printf("%u %s\n", id, text);
	has_unsent_lines = true;
	if (id == 0)
		fflush(stdout);
}

void flush_agent_lines(void)
{
	if (atomic_exchange(&has_unsent_lines, false))
		fflush(stdout);
}
