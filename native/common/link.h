/*
 * The connection to the agent, and the loop around it. Frames travel over two descriptors, which may
 * be one socket.
 */
#ifndef DSH_LINK_H
#define DSH_LINK_H

#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "buffer.h"
#include "frame.h"

struct link {
	int input;
	int output;
	struct buffer received;
	struct buffer queued;
};

enum link_state {
	LINK_OPEN,
	LINK_CLOSED,
	LINK_INVALID,
};

/* Queues a frame; link_flush sends all frames of a turn in one write. */
void link_send(struct link *link, uint32_t job, uint8_t type, const void *payload, size_t length);
/* The common payloads: a byte, and a byte and a number. */
void link_send_byte(struct link *link, uint32_t job, uint8_t type, uint8_t value);
void link_send_credit(struct link *link, uint32_t job, uint8_t stream, size_t bytes);
/* FAILED; the message is at most MESSAGE_BYTES_MAX long. */
void link_send_failure(struct link *link, uint32_t job, uint8_t reason, const char *message, size_t length);

/* So much is queued for the agent that no command's output may be added. */
bool link_is_congested(const struct link *link);
/* So much is queued that not even requests that need an answer may be read. */
bool link_is_choked(const struct link *link);

/* Writes as much of the queue as the agent takes. */
enum link_state link_flush(struct link *link);
/* Reads once from the agent. */
enum link_state link_fill(struct link *link);
/* Reads the next frame of what was received. Result and `reason` are as in frame_read. */
enum frame_state link_next(const struct link *link, struct frame *frame, char *reason);
/* Drops the frame that link_next returned. */
void link_drop(struct link *link, const struct frame *frame);

/* What one turn of the loop waits for. It is rebuilt each turn, so that it cannot be out of date. */
struct watch_list {
	struct pollfd *entries;
	size_t count;
	size_t capacity;
	/* There is something to do even if no event comes. */
	bool is_urgent;
	/* How long to wait for an event, as a timeout for poll(2). */
	int wait_ms;
};

/* Returns the place of the new entry. */
int watch_add(struct watch_list *list, int descriptor, short events);
/* Whether an event came at a place; -1 is no place. */
bool watch_has(const struct watch_list *list, int place);

#endif
