/* Keeps deferred messages in flows, and moves them to the send queue in turns, as that queue is written out. */
#include "fair-queue.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "wire.h"

static struct deferred_message *search_flow(const struct flow *flow, message_filter *filter,
                                            const void *context)
{
	struct deferred_message *each = flow->first;
	while (each != NULL && !filter(each, context))
		each = each->next;
	return each;
}

struct flow *find_flow_to_follow(struct wire *wire, message_filter *filter, const void *context)
{
	struct flow *found = NULL;
	for (size_t i = 0; i < FLOWS_MAX && wire->deferred.bytes > 0; i += 1) {
		struct flow *flow = &wire->deferred.flows[i];
		if (search_flow(flow, filter, context) == NULL)
			continue;
		if (found == NULL)
			found = flow;
		else
			expedite_flow(wire, flow);
	}
	return found;
}

struct flow *choose_flow(struct wire *wire, uint32_t command, size_t length)
{
	struct fair_queue *queue = &wire->deferred;
	struct flow *unused = NULL;
	for (struct flow *flow = queue->flows; flow < queue->flows + FLOWS_MAX; flow += 1)
		if (flow->first == NULL)
			unused = flow;
		else if (flow->first->label.command == command)
			return flow;
	/* A turn takes one quantum, which leaves another for the commands that have little to send. */
	if (buffer_length(&wire->queued) + length <= 2 * quantum_update(&wire->quantum, wire->output))
		return NULL;
	return unused != NULL ? unused : &queue->flows[command % FLOWS_MAX];
}

void defer_message(struct wire *wire, struct flow *flow, struct message_label label, const void *header,
                   size_t header_length, const void *rest, size_t rest_length)
{
	uint32_t length = (uint32_t)(header_length + rest_length);
	struct deferred_message *message = reallocate(NULL, 1, sizeof *message + length);
	*message = (struct deferred_message){.label = label, .length = length, .unsent_bytes = length};
	memcpy(message->body, header, header_length);
	memcpy(message->body + header_length, rest, rest_length);
	*(flow->first == NULL ? &flow->first : &flow->last->next) = message;
	flow->last = message;
	wire->deferred.bytes += sizeof *message + length;
}

/* Frees the message that follows `previous` in a flow, or the first one if `previous` is NULL. */
static void remove_message(struct fair_queue *queue, struct flow *flow, struct deferred_message *previous)
{
	struct deferred_message **link = previous == NULL ? &flow->first : &previous->next, *message = *link;
	*link = message->next;
	if (flow->last == message)
		flow->last = previous;
	queue->bytes -= sizeof *message + message->length;
	free(message);
}

/* Moves the flow's first message to the send queue, or about `max_bytes` of it. Returns the number of bytes. */
static size_t send_fragment(struct wire *wire, struct flow *flow, size_t max_bytes)
{
	struct fair_queue *queue = &wire->deferred;
	struct deferred_message *message = flow->first;
	size_t end = message->unsent_bytes;
	size_t offset = end > max_bytes + MUTABLE_BYTES ? end - max_bytes : 0;
	struct fragment fragment = {(uint32_t)(flow - queue->flows), message->label.type, message->length,
	                            (uint32_t)offset};
	if (offset == 0 && queue->on_commit != NULL)
		queue->on_commit(queue->sender, message);
	if (end - offset == message->length)
		wire_send(wire, message->label.type, message->body, message->length, NULL, 0);
	else
		wire_send(wire, MESSAGE_FRAGMENT, &fragment, sizeof fragment, message->body + offset,
		          end - offset);
	message->unsent_bytes = (uint32_t)offset;
	if (offset == 0)
		remove_message(queue, flow, NULL);
	return end - offset;
}

void expedite_flow(struct wire *wire, struct flow *flow)
{
	while (flow->first != NULL)
		send_fragment(wire, flow, MESSAGE_BYTES_LIMIT);
}

struct deferred_message *find_deferred_message(const struct wire *wire, message_filter *filter,
                                               const void *context)
{
	struct deferred_message *found = NULL;
	for (size_t i = 0; i < FLOWS_MAX && wire->deferred.bytes > 0 && found == NULL; i += 1)
		found = search_flow(&wire->deferred.flows[i], filter, context);
	return found;
}

void cancel_deferred_message(struct wire *wire, struct deferred_message *message)
{
	struct fair_queue *queue = &wire->deferred;
	for (struct flow *flow = queue->flows; flow < queue->flows + FLOWS_MAX; flow += 1)
		for (struct deferred_message *previous = NULL, *each = flow->first; each != NULL;
		     previous = each, each = each->next)
			if (each == message) {
				remove_message(queue, flow, previous);
				return;
			}
}

/* Gives the next flow its turn, if the data of the previous turn has left the send queue. */
static void take_turn_if_due(struct wire *wire)
{
	struct fair_queue *queue = &wire->deferred;
	if (queue->bytes == 0 || queue->bytes_until_turn > 0)
		return;
	do
		queue->current_flow = (queue->current_flow + 1) % FLOWS_MAX;
	while (queue->flows[queue->current_flow].first == NULL);
	struct flow *flow = &queue->flows[queue->current_flow];
	size_t quantum_bytes = quantum_update(&wire->quantum, wire->output);
	for (size_t sent_bytes = 0; flow->first != NULL && sent_bytes < quantum_bytes;)
		sent_bytes += send_fragment(wire, flow, quantum_bytes - sent_bytes);
	queue->bytes_until_turn = buffer_length(&wire->queued);
}

bool wire_flush(struct wire *wire)
{
	size_t *bytes_until_turn = &wire->deferred.bytes_until_turn;
	for (;;) {
		take_turn_if_due(wire);
		size_t length = buffer_length(&wire->queued);
		if (length == 0)
			return true;
		quantum_update(&wire->quantum, wire->output);
		ssize_t result = write(wire->output, buffer_front(&wire->queued), length);
		size_t written = result < 0 ? 0 : (size_t)result;
		quantum_record_write(&wire->quantum, written, length);
		if (result < 0)
			return errno == EAGAIN || errno == EINTR;
		buffer_consume(&wire->queued, written);
		*bytes_until_turn -= written < *bytes_until_turn ? written : *bytes_until_turn;
		if (written < length)
			return true;
	}
}
