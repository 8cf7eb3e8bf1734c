/*
 * Fair queuing of file data, so that one command's transfer delays the other commands only briefly.
 *
 * Nothing overtakes what is in the send queue (wire.h). So a message with file data that would make that queue long
 * is "deferred": it waits in a "flow", normally that of its command. The flows take turns to move one quantum
 * (quantum.h) to the send queue, as whole messages or as MESSAGE_FRAGMENT. Each flow keeps its messages in order.
 */
#ifndef DSH_FAIR_QUEUE_H
#define DSH_FAIR_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct wire;

/* The most flows, which bounds the receiver's memory for incomplete messages. Further commands share a flow. */
enum { FLOWS_MAX = 64 };

/* What the sender knows about a message that it may defer. */
struct message_label {
	/* The message's type, an `enum message_type`. */
	uint32_t type;
	uint32_t command;
	uint64_t nodeid;
};

/* A message that waits in a flow. */
struct deferred_message {
	struct deferred_message *next;
	struct message_label label;
	uint32_t length;
	/* The number of bytes at the start of the body that have not been sent. */
	uint32_t unsent_bytes;
	_Alignas(uint64_t) uint8_t body[];
};

/* A list of deferred messages, oldest first. `last` is valid only while there are any. */
struct flow {
	struct deferred_message *first;
	struct deferred_message *last;
};

/* The deferred messages of a connection. A zeroed struct is an empty queue. */
struct fair_queue {
	struct flow flows[FLOWS_MAX];
	/* The memory that the messages take. */
	size_t bytes;
	/* The flow that had the latest turn, and how much of the send queue must be written before the next turn. */
	size_t current_flow;
	size_t bytes_until_turn;
	/*
	 * The function to call just before a message's last fragment is sent, which fixes the message's place in the
	 * order, or NULL. It may change the first MUTABLE_BYTES of the body.
	 */
	void (*on_commit)(void *sender, struct deferred_message *message);
	void *sender;
};

/* The start of a body that always goes into the last fragment. It covers the headers of a FUSE request. */
enum { MUTABLE_BYTES = 256 };

/* Returns true for the deferred messages that the caller is looking for. */
typedef bool message_filter(const struct deferred_message *message, const void *context);

/*
 * Returns the flow that a message must join so that it follows all messages that match `filter`, or NULL if there
 * are none. If several flows have such messages, all but one are expedited.
 */
struct flow *find_flow_to_follow(struct wire *wire, message_filter *filter, const void *context);
/* Returns the flow in which `length` bytes of a command's file data must wait, or NULL if they can be sent now. */
struct flow *choose_flow(struct wire *wire, uint32_t command, size_t length);
/* Appends a message to a flow. Its body consists of two parts, as for wire_send. */
void defer_message(struct wire *wire, struct flow *flow, struct message_label label, const void *header,
                   size_t header_length, const void *rest, size_t rest_length);
/* Moves all of a flow's messages to the send queue, so that no later message overtakes them. */
void expedite_flow(struct wire *wire, struct flow *flow);
/* Returns the first deferred message that matches `filter`, or NULL. */
struct deferred_message *find_deferred_message(const struct wire *wire, message_filter *filter,
                                               const void *context);
/* Frees a deferred message. It never takes effect, even if some fragments have been sent. */
void cancel_deferred_message(struct wire *wire, struct deferred_message *message);
/*
 * Writes as much of the send queue and of the deferred messages as possible without blocking. Returns false if the
 * peer has disconnected.
 */
bool wire_flush(struct wire *wire);

#endif
