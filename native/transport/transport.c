/* The event loop that both ends share: moves packets between the sequencer and the connection. */
#include "transport.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "streams.h"

enum {
	READ_BYTES = 256 * 1024,
	/*
	 * The limit on the sequencer's log. Data stays within the window, so only a peer that provokes
	 * responses without reading them gets here.
	 */
	LOG_BYTES_MAX = 2 * WINDOW_BYTES_MAX,
	FINISH_TIMEOUT_MS = 1000,
};

void transport_init(struct transport *self)
{
	*self = (struct transport){.input = -1, .output = -1};
	send_window_reset(&self->window);
}

void transport_reconnect(struct transport *self, int input, int output)
{
	close_descriptor(&self->input);
	close_descriptor(&self->output);
	self->input = input;
	self->output = output;
	if (input < 0)
		return;
	set_nonblocking(input);
	set_nonblocking(output);
	/* The output is a socket or a pipe. The send window, not its buffer, limits the queueing delay. */
	enlarge_send_buffer(output);
	fcntl(output, F_SETPIPE_SZ, READ_BYTES);
	sequencer_reconnect(&self->sequencer);
	send_window_reset(&self->window);
}

/* Writes what the connection accepts. Returns true if there is more to write. */
static bool write_connection(struct transport *self)
{
	size_t length;
	const uint8_t *bytes = sequencer_output(&self->sequencer, &length);
	if (length == 0 || self->output < 0)
		return false;
	ssize_t written = write(self->output, bytes, length);
	if (written > 0)
		sequencer_mark_written(&self->sequencer, (size_t)written);
	/* Keep the input open, because it may still hold the peer's last packets. */
	else if (errno != EAGAIN && errno != EINTR)
		close_descriptor(&self->output);
	return self->output >= 0 && written != (ssize_t)length;
}

static bool handle_packet(struct transport *self, const struct packet *packet)
{
	switch (packet->type) {
	case PACKET_ACK:
		return true;
	case PACKET_ACK_REQUEST:
		sequencer_send(&self->sequencer, (struct packet){.type = PACKET_ACK});
		return true;
	case PACKET_OPEN:
		if (self->open_stream == NULL || find_stream(self, packet->stream) != NULL)
			return false;
		self->open_stream(self, packet);
		return true;
	default:
		return deliver_packet(self, packet);
	}
}

static void read_connection(struct transport *self)
{
	struct buffer *input = &self->sequencer.input;
	ssize_t length = read(self->input, buffer_reserve(input, READ_BYTES), READ_BYTES);
	if (length > 0)
		buffer_commit(input, (size_t)length);
	else if (length == 0 || (errno != EAGAIN && errno != EINTR))
		transport_reconnect(self, -1, -1);
	struct packet packet;
	enum sequencer_result result;
	do
		result = sequencer_receive(&self->sequencer, &packet);
	while (result == SEQUENCER_PACKET && handle_packet(self, &packet));
	if (result != SEQUENCER_NEEDS_INPUT || buffer_length(&self->sequencer.log) > LOG_BYTES_MAX) {
		print_diagnostic("protocol error: the connection carries invalid data");
		exit(EXIT_FAILURE);
	}
	send_window_update(&self->window, &self->sequencer, now_ms());
}

bool transport_poll(struct transport *self)
{
	struct watch_list *list = &self->list;
	send_window_update(&self->window, &self->sequencer, now_ms());
	if (write_connection(self))
		watch_add(list, self->output, POLLOUT);
	int input_index = watch_add(list, self->input, POLLIN);
	watch_streams(self);
	while (poll(list->entries, list->count, -1) < 0 && errno == EINTR)
		continue;
	if (watch_is_ready(list, input_index))
		read_connection(self);
	serve_streams(self);
	return find_stream(self, CHANNEL_STREAM) != NULL;
}

void transport_finish(struct transport *self)
{
	int64_t deadline_ms = now_ms() + FINISH_TIMEOUT_MS;
	struct pollfd output = {.fd = self->output, .events = POLLOUT};
	while (write_connection(self) && poll(&output, 1, ms_until(deadline_ms)) > 0)
		continue;
}
