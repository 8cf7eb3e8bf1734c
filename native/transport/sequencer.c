/* Numbers, retains and replays outgoing packets, and drops duplicates among incoming ones. */
#include "sequencer.h"

#include <string.h>

#include "bytes.h"

/* The positions of the header's fields (packet.h). */
enum { AT_OFFSET = 0, AT_ACK = 8, AT_STREAM = 16, AT_LENGTH = 20, AT_TYPE = 24 };

void sequencer_send(struct sequencer *self, struct packet packet)
{
	uint8_t *payload = sequencer_reserve(self, packet.length);
	uint8_t *header = payload - PACKET_HEADER_BYTES;
	write_u64(header + AT_OFFSET, sequencer_end_offset(self));
	write_u64(header + AT_ACK, self->received_offset);
	write_u32(header + AT_STREAM, packet.stream);
	write_u32(header + AT_LENGTH, (uint32_t)packet.length);
	header[AT_TYPE] = packet.type;
	if (packet.length > 0 && packet.payload != payload)
		memcpy(payload, packet.payload, packet.length);
	buffer_commit(&self->log, PACKET_HEADER_BYTES + packet.length);
}

uint8_t *sequencer_reserve(struct sequencer *self, size_t length)
{
	struct buffer *log = &self->log;
	size_t total_bytes = PACKET_HEADER_BYTES + length;
	/* Making room moves the whole backlog, so make enough of it for a while. */
	if (log->capacity - log->end < total_bytes)
		total_bytes += 2 * buffer_length(log);
	return buffer_reserve(log, total_bytes) + PACKET_HEADER_BYTES;
}

uint64_t sequencer_end_offset(const struct sequencer *self)
{
	return self->log_offset + buffer_length(&self->log);
}

size_t sequencer_unacknowledged_bytes(const struct sequencer *self)
{
	return (size_t)(sequencer_end_offset(self) - self->acknowledged_offset);
}

const uint8_t *sequencer_output(const struct sequencer *self, size_t *length)
{
	*length = (size_t)(sequencer_end_offset(self) - self->written_offset);
	return *length == 0 ? NULL : buffer_front(&self->log) + (self->written_offset - self->log_offset);
}

/*
 * Frees the bytes that are no longer needed. During a replay, acknowledgments may run ahead of the output. The
 * output cannot skip ahead to them, because it may be in the middle of a packet.
 */
static void trim_log(struct sequencer *self)
{
	uint64_t offset = self->acknowledged_offset < self->written_offset ? self->acknowledged_offset
	                                                                   : self->written_offset;
	buffer_consume(&self->log, (size_t)(offset - self->log_offset));
	self->log_offset = offset;
}

void sequencer_mark_written(struct sequencer *self, size_t length)
{
	self->written_offset += length;
	trim_log(self);
}

enum sequencer_result sequencer_receive(struct sequencer *self, struct packet *packet)
{
	buffer_consume(&self->input, self->delivered_bytes);
	self->delivered_bytes = 0;
	while (buffer_length(&self->input) >= PACKET_HEADER_BYTES) {
		const uint8_t *header = buffer_front(&self->input);
		uint64_t offset = read_u64(header + AT_OFFSET);
		uint64_t ack = read_u64(header + AT_ACK);
		size_t length = read_u32(header + AT_LENGTH);
		size_t total_bytes = PACKET_HEADER_BYTES + length;
		if (offset > self->received_offset || ack > sequencer_end_offset(self) ||
		    length > PACKET_PAYLOAD_BYTES_MAX)
			return SEQUENCER_INVALID;
		if (buffer_length(&self->input) < total_bytes)
			break;
		if (offset < self->received_offset) {
			buffer_consume(&self->input, total_bytes);
			continue;
		}
		if (ack < self->acknowledged_offset)
			return SEQUENCER_INVALID;
		self->acknowledged_offset = ack;
		trim_log(self);
		self->received_offset += total_bytes;
		self->delivered_bytes = total_bytes;
		*packet = (struct packet){header[AT_TYPE], read_u32(header + AT_STREAM),
		                          header + PACKET_HEADER_BYTES, length};
		return SEQUENCER_PACKET;
	}
	return SEQUENCER_NEEDS_INPUT;
}

void sequencer_reconnect(struct sequencer *self)
{
	buffer_free(&self->input);
	self->delivered_bytes = 0;
	self->written_offset = self->acknowledged_offset;
	trim_log(self);
}
