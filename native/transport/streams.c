/*
 * Multiplexes the streams. A stream's socket is read only when its data can be sent, and the stream that has
 * waited longest goes first, so a small request never waits behind another stream's backlog. Each stream has its
 * own flow control, so a program that stops reading blocks no other.
 */
#include "streams.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "clock.h"
#include "descriptors.h"
#include "memory.h"

enum {
	/*
	 * The limit on the frames that are read ahead, so that a signal can pass earlier frames. The jobs'
	 * own flow control keeps this backlog to STREAM_WINDOW_BYTES (frame.h) per busy input or output, and
	 * so usually far below this limit.
	 */
	FRAME_BACKLOG_BYTES_MAX = 256 * 1024 * 1024,
	CREDIT_BATCH_BYTES = INITIAL_CREDIT_BYTES / 4,
};

/* Returns true for the channel and for a socket stream (src/core/wire/sockets.ts). */
static bool carries_frames(const struct packet *open)
{
	static const char option[] = "--sockets ";
	return open->stream == CHANNEL_STREAM ||
	       (open->length >= sizeof option && memcmp(open->payload, option, sizeof option - 1) == 0);
}

struct stream *add_stream(struct transport *self, const struct packet *open, int socket)
{
	struct stream *stream = allocate(1, sizeof *stream);
	*stream = (struct stream){
		.next = self->streams,
		.number = open->stream,
		.is_framed = carries_frames(open),
		.socket = socket,
		.error_output = -1,
		.error_input = -1,
		.credit_bytes = INITIAL_CREDIT_BYTES,
		.socket_watch_index = -1,
		.error_watch_index = -1,
	};
	set_nonblocking(socket);
	if (open->stream == CHANNEL_STREAM)
		enlarge_send_buffer(socket);
	return self->streams = stream;
}

struct stream *find_stream(const struct transport *self, uint32_t number)
{
	struct stream *stream = self->streams;
	while (stream != NULL && stream->number != number)
		stream = stream->next;
	return stream;
}

/* Returns how many bytes of a stream may be sent now. */
static size_t get_allowance(const struct transport *self, const struct stream *stream)
{
	size_t bytes = stream->is_closed_by_peer ? 0 : send_window_allowance(&self->window, &self->sequencer);
	return bytes < stream->credit_bytes ? bytes : (size_t)stream->credit_bytes;
}

static bool should_read(const struct transport *self, const struct stream *stream)
{
	return stream->is_framed ? frame_scheduler_length(&stream->frames) < FRAME_BACKLOG_BYTES_MAX
	                         : get_allowance(self, stream) > 0;
}

void watch_streams(struct transport *self)
{
	for (struct stream *each = self->streams; each != NULL; each = each->next) {
		/* A stream must be known to have data before there is room, or the channel would take it all. */
		bool is_watched = should_read(self, each) || (!each->is_framed && !each->is_readable);
		int events = (is_watched ? POLLIN : 0) | (buffer_length(&each->pending) > 0 ? POLLOUT : 0);
		each->socket_watch_index = watch_add(&self->list, each->socket, (short)events);
		each->error_watch_index =
			each->error_input < 0 ? -1 : watch_add(&self->list, each->error_input, POLLIN);
	}
}

/* Writes to the stream's socket, and returns how many bytes are done with. A program that is gone takes all. */
static size_t write_socket(struct transport *self, struct stream *stream, const uint8_t *bytes, size_t length)
{
	ssize_t written = write(stream->socket, bytes, length);
	if (written < 0)
		return errno == EAGAIN || errno == EINTR ? 0 : length;
	stream->delivered_bytes += (size_t)written;
	if (stream->delivered_bytes >= CREDIT_BATCH_BYTES) {
		uint8_t credit[4];
		write_u32(credit, (uint32_t)stream->delivered_bytes);
		sequencer_send(&self->sequencer,
		               (struct packet){PACKET_CREDIT, stream->number, credit, sizeof credit});
		stream->delivered_bytes = 0;
	}
	return (size_t)written;
}

static bool deliver_data(struct transport *self, struct stream *stream, const struct packet *packet)
{
	bool is_next = buffer_length(&stream->pending) == 0;
	size_t written = is_next ? write_socket(self, stream, packet->payload, packet->length) : 0;
	buffer_append(&stream->pending, packet->payload + written, packet->length - written);
	return buffer_length(&stream->pending) <= INITIAL_CREDIT_BYTES;
}

bool deliver_packet(struct transport *self, const struct packet *packet)
{
	struct stream *stream = find_stream(self, packet->stream);
	/* The peer may have sent the packet before it learned that the stream is closed. */
	if (stream == NULL || stream->is_closed_by_peer)
		return true;
	switch (packet->type) {
	case PACKET_DATA:
		return deliver_data(self, stream, packet);
	case PACKET_CREDIT:
		stream->credit_bytes += packet->length == 4 ? read_u32(packet->payload) : 0;
		return packet->length == 4;
	case PACKET_CLOSE:
		stream->is_closed_by_peer = true;
		return packet->length <= ERROR_TAIL_BYTES &&
		       (stream->error_output < 0 ||
		        write(stream->error_output, packet->payload, packet->length) >= 0 || errno == EPIPE);
	default:
		return false;
	}
}

/* Reads once from the program's standard error. Returns true if there may be more. */
static bool read_errors(struct stream *stream)
{
	struct buffer *tail = &stream->error_tail;
	ssize_t length = read(stream->error_input, buffer_reserve(tail, PIPE_BUF), PIPE_BUF);
	if (length == 0)
		close_descriptor(&stream->error_input);
	buffer_commit(tail, length > 0 ? (size_t)length : 0);
	if (buffer_length(tail) > ERROR_TAIL_BYTES)
		buffer_consume(tail, buffer_length(tail) - ERROR_TAIL_BYTES);
	return length > 0;
}

static size_t read_socket(struct stream *stream, uint8_t *bytes, size_t capacity)
{
	ssize_t length = read(stream->socket, bytes, capacity);
	stream->has_eof = length == 0 || (length < 0 && errno != EAGAIN && errno != EINTR);
	stream->is_readable = length == (ssize_t)capacity;
	return length > 0 ? (size_t)length : 0;
}

static void handle_events(struct transport *self, struct stream *stream)
{
	int events =
		stream->socket_watch_index < 0 ? 0 : self->list.entries[stream->socket_watch_index].revents;
	struct buffer *pending = &stream->pending, *frames = &stream->frames.input;
	if (events != 0 && buffer_length(pending) > 0)
		buffer_consume(pending,
		               write_socket(self, stream, buffer_front(pending), buffer_length(pending)));
	if (watch_is_ready(&self->list, stream->error_watch_index))
		read_errors(stream);
	stream->is_readable = (events & ~POLLOUT) != 0 || (stream->is_readable && !stream->is_framed);
	/* A program that has exited needs no more service, so do not wait for room to send its last output. */
	if (!should_read(self, stream))
		stream->has_eof = (events & (POLLHUP | POLLERR)) != 0;
	else if (stream->is_readable && stream->is_framed)
		buffer_commit(frames, read_socket(stream, buffer_reserve(frames, PACKET_PAYLOAD_BYTES_MAX),
		                                  PACKET_PAYLOAD_BYTES_MAX));
}

/* Sends one packet of a stream's data, if there is any and room for it. */
static bool send_data(struct transport *self, struct stream *stream)
{
	size_t allowance = get_allowance(self, stream);
	if (stream->is_framed ? frame_scheduler_length(&stream->frames) == 0
	                      : allowance == 0 || !stream->is_readable)
		return false;
	uint8_t *payload = sequencer_reserve(&self->sequencer, allowance);
	size_t length = stream->is_framed ? frame_scheduler_take(&stream->frames, payload, allowance)
	                                  : read_socket(stream, payload, allowance);
	if (length == 0)
		return false;
	sequencer_send(&self->sequencer, (struct packet){PACKET_DATA, stream->number, payload, length});
	stream->credit_bytes -= length;
	send_window_update(&self->window, &self->sequencer, now_ms());
	return true;
}

/* Serves the first stream that can send, and moves it to the end of the list. Returns false if none can. */
static bool send_next_packet(struct transport *self)
{
	struct stream **link = &self->streams;
	while (*link != NULL && !send_data(self, *link))
		link = &(*link)->next;
	struct stream *served = *link;
	if (served == NULL)
		return false;
	for (*link = served->next; *link != NULL; link = &(*link)->next)
		continue;
	served->next = NULL;
	*link = served;
	return true;
}

static void close_stream(struct transport *self, struct stream *stream)
{
	while (stream->error_input >= 0 && read_errors(stream))
		continue;
	const struct buffer *tail = &stream->error_tail;
	if (!stream->is_closed_by_peer)
		sequencer_send(&self->sequencer, (struct packet){PACKET_CLOSE, stream->number,
		                                                 buffer_front(tail), buffer_length(tail)});
	close_descriptor(&stream->socket);
	close_descriptor(&stream->error_input);
	close_descriptor(&stream->error_output);
	buffer_free(&stream->error_tail);
	buffer_free(&stream->pending);
	frame_scheduler_free(&stream->frames);
	free(stream);
}

static bool is_finished(const struct stream *stream)
{
	return stream->has_eof || (stream->is_closed_by_peer && buffer_length(&stream->pending) == 0) ||
	       stream->frames.is_invalid;
}

void serve_streams(struct transport *self)
{
	for (struct stream *each = self->streams; each != NULL; each = each->next)
		handle_events(self, each);
	while (send_next_packet(self))
		continue;
	for (struct stream **link = &self->streams, *each; (each = *link) != NULL;) {
		if (is_finished(each)) {
			*link = each->next;
			close_stream(self, each);
		} else
			link = &each->next;
	}
}
