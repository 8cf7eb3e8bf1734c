/* The file server's output: messages for the remote node, and lines for the agent. */
#ifndef DSH_SERVER_OUTPUT_H
#define DSH_SERVER_OUTPUT_H

#include "server.h"
#include "wire/wire.h"

/* The connection to the remote node. A thread that holds its lock takes no other. */
struct output {
	pthread_mutex_t lock;
	/* The buffered connection. Only the main thread receives, and it needs no lock for that. */
	struct wire wire;
	/* The condition that is signaled when the send queue is no longer congested. */
	pthread_cond_t can_send;
	/* The number of invalidations sent. */
	_Atomic uint64_t invalidation_count;
};

/* Queues a message for the remote node, like wire_send. Any thread may call this function. */
void send_message(struct output *output, enum message_type type, const void *header, size_t header_length,
                  const void *rest, size_t rest_length);
/* Queues a MESSAGE_CONTROL (wire.h). */
void send_control(struct output *output, uint32_t id, const char *text);
/* Queues a message that is repeated anyway, or drops it while the send queue is congested. */
void send_unless_congested(struct output *output, enum message_type type, const void *body, size_t length);
/* Queues a message with a file's content. Later messages may overtake it (fair-queue.h). */
void send_content(struct output *output, struct message_label label, const void *header, size_t header_length,
                  const void *content, size_t length);
/* Returns the total size of the messages that the calling thread has queued. Used to charge them to a command. */
uint64_t count_bytes_sent_by_thread(void);
/* Keeps later messages from overtaking a file's content. Call it before reporting any change to the file. */
void expedite_content(struct output *output, uint64_t nodeid);
/* Writes queued messages without blocking. For the main thread. Returns false if the node has disconnected. */
bool flush_messages(struct output *output);
/*
 * Writes queued messages, and waits while the send queue is congested. For workers. Returns false if it has
 * stopped waiting because of `is_interrupted`, whose setter must call interrupt_flushes.
 */
bool flush_worker_messages(struct server *server, const atomic_bool *is_interrupted);
/* Makes the workers that wait in flush_worker_messages test their `is_interrupted`. */
void interrupt_flushes(struct output *output);
/* Returns true if flush_messages has something to write. */
bool has_queued_messages(struct output *output);
/*
 * Queues an event for the agent, like send_to_agent with the ID 0, but lets it wait until the next response is
 * flushed.
 */
void queue_agent_event(const char *kind, uint32_t command, const char *text);
/*
 * Writes a line to the agent, as control.c describes. Masks control characters, for the user's terminal. A line with
 * a nonzero ID stays buffered until complete_barriers flushes it.
 */
__attribute__((format(printf, 2, 3))) void send_to_agent(uint32_t id, const char *format, ...);
/* Sends the buffered lines to the agent, unless all of them come from queue_agent_event. */
void flush_agent_lines(void);

#endif
