/*
 * Delays the response that grants a lock until all earlier local changes have been turned into invalidations.
 * The new holder must see what the previous one wrote, which may be on another filesystem than the lock. The same
 * goes for the messages about a named pipe.
 */
#include <stdlib.h>
#include <string.h>

#include "../pipe-protocol.h"
#include "memory.h"
#include "request.h"

struct lock_response {
	struct lock_response *next;
	/* The number of events that must have been handled. */
	uint64_t event_count;
	enum message_type type;
	size_t length;
	_Alignas(uint64_t) uint8_t body[];
};

void send_after_local_changes(struct server *server, enum message_type type, const void *header,
                              size_t header_length, const void *rest, size_t rest_length)
{
	struct lock_response *response = reallocate(NULL, 1, sizeof *response + header_length + rest_length);
	*response = (struct lock_response){.type = type, .length = header_length + rest_length};
	memcpy(response->body, header, header_length);
	if (rest_length > 0)
		memcpy(response->body + header_length, rest, rest_length);
	distribute_events(server);
	pthread_mutex_lock(&server->lock);
	response->event_count = server->watches.event_count;
	struct lock_response **link = &server->lock_responses;
	while (*link != NULL)
		link = &(*link)->next;
	*link = response;
	pthread_mutex_unlock(&server->lock);
	if (send_due_lock_responses(server))
		wake_main_thread(server);
}

static bool is_of_relay(const struct deferred_message *message, const void *relay)
{
	const struct pipe_message *body = (const void *)message->body;
	return message->label.type == MESSAGE_PIPE && body->relay == *(const uint64_t *)relay;
}

/* Each relay has a flow of its own in the fair queue, under an ID that no command has. */
static bool try_defer_pipe_message(struct wire *wire, const struct pipe_message *message, size_t length)
{
	struct message_label label = {MESSAGE_PIPE, ~(uint32_t)message->relay, 0};
	struct flow *flow = find_flow_to_follow(wire, is_of_relay, &message->relay);
	if (flow == NULL && message->type == PIPE_DATA)
		flow = choose_flow(wire, label.command, length);
	if (flow != NULL)
		defer_message(wire, flow, label, message, length, "", 0);
	return flow != NULL;
}

bool send_due_lock_responses(struct server *server)
{
	struct lock_response *first;
	pthread_mutex_lock(&server->lock);
	while ((first = server->lock_responses) != NULL && are_events_handled(server, first->event_count)) {
		if (first->type != MESSAGE_PIPE ||
		    !try_defer_pipe_message(&server->wire, (const void *)first->body, first->length))
			wire_send(&server->wire, first->type, first->body, first->length, NULL, 0);
		server->lock_responses = first->next;
		free(first);
	}
	pthread_mutex_unlock(&server->lock);
	return first != NULL;
}
