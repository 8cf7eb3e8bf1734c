/*
 * Links, which are buffered, non-blocking connections that carry frames between the agent and a client or
 * runner. This file also defines the watch list, which holds the descriptors that the client's or runner's
 * event loop passes to poll(2).
 */
#ifndef DSH_LINK_H
#define DSH_LINK_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "buffer.h"
#include "frame.h"

/* A connection to the agent. `input` and `output` are descriptors, and may be the same socket. */
struct link {
	int input;
	int output;
	struct buffer received;
	struct buffer queued;
};

/* The state of a link after reading or writing. */
enum link_state {
	LINK_OPEN,
	LINK_CLOSED,
	/* The peer has violated the protocol. */
	LINK_INVALID,
};

/* Queues a frame. link_flush later sends all queued frames together. */
void link_send(struct link *link, uint32_t job, uint8_t type, const void *payload, size_t length);
/* Queues a frame whose payload is one byte. */
void link_send_byte(struct link *link, uint32_t job, uint8_t type, uint8_t value);
/* Queues HELLO, the first frame of a connection. */
void link_send_hello(struct link *link);
/* Queues a CREDIT frame, which allows the peer to send an additional `bytes` bytes on `stream`. */
void link_send_credit(struct link *link, uint32_t job, uint8_t stream, size_t bytes);
/* Queues a FAILED frame, which tells why a command did not start. */
void link_send_failure(struct link *link, uint32_t job, uint8_t reason, const char *message);

/* Returns whether the send queue is too long to accept more stream data. */
bool link_is_congested(const struct link *link);
/*
 * Returns whether the send queue is so long that no more frames should be read. The responses to those frames
 * would make the queue even longer.
 */
bool link_is_full(const struct link *link);

/* Writes as much of the send queue as possible without blocking. */
enum link_state link_flush(struct link *link);
/*
 * Reads once into the receive buffer. Returns LINK_CLOSED at end of file or on an error. Unless `descriptor` is NULL,
 * the link must be a Unix socket, and it is set to the descriptor that came with the data, or to -1.
 */
enum link_state link_receive(struct link *link, int *descriptor);
/* Decodes the next received frame without consuming it. The result is as for frame_read. */
enum frame_read_result link_peek_frame(const struct link *link, struct frame *frame);
/* Discards `frame`, which link_peek_frame has returned, from the receive buffer. */
void link_consume_frame(struct link *link, const struct frame *frame);

/*
 * The descriptors that one iteration of an event loop polls. The list is rebuilt in each iteration, so it
 * cannot become stale.
 */
struct watch_list {
	struct pollfd *entries;
	size_t count;
	size_t capacity;
	/* The poll(2) timeout. */
	int wait_ms;
};

/* Adds a descriptor with its poll(2) events, and returns the index of the new entry. */
int watch_add(struct watch_list *list, int descriptor, short events);
/* Returns whether poll(2) reported an event for the entry at `index`. Returns false for index -1. */
bool watch_is_ready(const struct watch_list *list, int index);

#endif
