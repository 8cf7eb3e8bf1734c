/*
 * Delivers each packet exactly once and in order, over a series of connections that may each end at any byte.
 * This is a state machine without I/O: its user moves the bytes.
 */
#ifndef DSH_SEQUENCER_H
#define DSH_SEQUENCER_H

#include "buffer.h"
#include "packet.h"

/* One end's state. A zeroed struct is ready for use. Offsets are as in packet.h. */
struct sequencer {
	/* The encoded packets that may have to be sent again, and the offset of their first byte. */
	struct buffer log;
	uint64_t log_offset;
	/* How far the current connection has been written, and how far the peer has acknowledged. */
	uint64_t written_offset;
	uint64_t acknowledged_offset;
	/* The bytes read from the current connection. The user appends to this buffer. */
	struct buffer input;
	/* The size of the last delivered packet, which stays in `input` while it is in use. */
	size_t delivered_bytes;
	/* The offset of the next packet to deliver. */
	uint64_t received_offset;
};

/* The result of sequencer_receive. */
enum sequencer_result {
	SEQUENCER_PACKET,
	SEQUENCER_NEEDS_INPUT,
	/* The peer has violated the protocol. */
	SEQUENCER_INVALID,
};

/* Queues a copy of a packet. The caller bounds the backlog by watching sequencer_unacknowledged_bytes. */
void sequencer_send(struct sequencer *self, struct packet packet);
/* Returns space for a payload of up to `length` bytes, to be filled in place and passed to sequencer_send. */
uint8_t *sequencer_reserve(struct sequencer *self, size_t length);
/* Returns the offset that follows the last queued packet. */
uint64_t sequencer_end_offset(const struct sequencer *self);
/* Returns the size of the queued packets that the peer has not acknowledged. */
size_t sequencer_unacknowledged_bytes(const struct sequencer *self);

/* Returns the bytes to write to the current connection next, and sets `*length`, which may be 0. */
const uint8_t *sequencer_output(const struct sequencer *self, size_t *length);
/* Records that the first `length` bytes of the output were written. */
void sequencer_mark_written(struct sequencer *self, size_t length);

/* Takes the next new packet from `input`. Its payload is valid until the next call or change to `input`. */
enum sequencer_result sequencer_receive(struct sequencer *self, struct packet *packet);

/* Starts over on a new connection: discards any partial input, and rewinds the output. */
void sequencer_reconnect(struct sequencer *self);

#endif
