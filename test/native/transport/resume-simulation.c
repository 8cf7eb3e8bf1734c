/*
 * Runs two sequencers with their send windows against each other, over connections that end at arbitrary byte
 * offsets. The ends switch to a new connection at different times, as the real ones do. Every byte must arrive
 * exactly once and in order, the buffers must stay bounded, and the exchange must finish.
 */
#include "send-window.h"
#include "simulation.h"

enum { STEPS_MAX = 10 * 1000 * 1000, CONNECTIONS_MAX = 256 };

struct end {
	struct sequencer sequencer;
	struct send_window window;
	uint64_t total_bytes, sent_bytes, received_bytes;
	size_t connection;
	/* What this end has written to each connection, and its peer has not read. */
	struct buffer wires[CONNECTIONS_MAX];
};

static struct end ends[2];
static int64_t time_ms;
static size_t disconnect_count, mid_packet_count, replay_count;

static void send_data(struct end *self)
{
	size_t length = random_size(send_window_allowance(&self->window, &self->sequencer));
	if (length > self->total_bytes - self->sent_bytes)
		length = (size_t)(self->total_bytes - self->sent_bytes);
	if (length == 0)
		return;
	uint8_t *payload = sequencer_reserve(&self->sequencer, length);
	for (size_t i = 0; i < length; i += 1)
		payload[i] = expected_byte(self == ends, self->sent_bytes++);
	sequencer_send(&self->sequencer, (struct packet){PACKET_DATA, 7, payload, length});
}

static void write_output(struct end *self)
{
	size_t length;
	const uint8_t *bytes = sequencer_output(&self->sequencer, &length);
	length = random_below(2) ? length : random_size(length);
	buffer_append(&self->wires[self->connection], bytes, length);
	sequencer_mark_written(&self->sequencer, length);
}

static void read_input(struct end *self, struct end *peer)
{
	struct buffer *wire = &peer->wires[self->connection];
	size_t length = random_below(2) ? buffer_length(wire) : random_size(buffer_length(wire));
	buffer_append(&self->sequencer.input, buffer_front(wire), length);
	buffer_consume(wire, length);
	struct packet packet;
	enum sequencer_result result;
	while ((result = sequencer_receive(&self->sequencer, &packet)) == SEQUENCER_PACKET) {
		if (packet.type == PACKET_ACK_REQUEST)
			sequencer_send(&self->sequencer, (struct packet){.type = PACKET_ACK});
		CHECK(packet.type == PACKET_DATA ? packet.stream == 7 : packet.length == 0);
		for (size_t i = 0; i < packet.length; i += 1)
			CHECK(packet.payload[i] == expected_byte(peer == ends, self->received_bytes++));
	}
	CHECK(result == SEQUENCER_NEEDS_INPUT);
}

static void reconnect(struct end *self, const struct end *peer, size_t connection)
{
	disconnect_count += 1;
	mid_packet_count += buffer_length(&self->sequencer.input) > 0;
	replay_count += peer->sequencer.received_offset > self->sequencer.acknowledged_offset;
	self->connection = connection;
	sequencer_reconnect(&self->sequencer);
	send_window_reset(&self->window);
}

static void step(struct end *self, struct end *peer, size_t fault_rarity)
{
	if (self->connection < peer->connection && random_below(8) == 0)
		reconnect(self, peer, peer->connection);
	else if (self->connection + 1 < CONNECTIONS_MAX && random_below(fault_rarity) == 0)
		reconnect(self, peer, self->connection + 1);
	time_ms += (int64_t)random_size(200);
	send_window_update(&self->window, &self->sequencer, time_ms);
	size_t action = random_below(4);
	if (action == 0)
		write_output(self);
	else if (action == 1)
		read_input(self, peer);
	else
		send_data(self);
	CHECK(buffer_length(&self->sequencer.log) <= WINDOW_BYTES_MAX + PACKET_PAYLOAD_BYTES_MAX);
	CHECK(buffer_length(&self->sequencer.input) < PACKET_HEADER_BYTES + PACKET_PAYLOAD_BYTES_MAX);
}

static void run_trial(void)
{
	size_t fault_rarity = 2 + random_size(2000);
	for (struct end *each = ends; each < ends + 2; each += 1) {
		*each = (struct end){.total_bytes = random_size(4 * 1024 * 1024)};
		send_window_reset(&each->window);
	}
	for (size_t steps = 0;
	     ends[0].received_bytes < ends[1].total_bytes || ends[1].received_bytes < ends[0].total_bytes;
	     steps += 1) {
		size_t side = random_below(2);
		step(&ends[side], &ends[!side], fault_rarity);
		CHECK(steps < STEPS_MAX);
	}
	CHECK(ends[0].received_bytes == ends[1].total_bytes && ends[1].received_bytes == ends[0].total_bytes);
	for (struct end *each = ends; each < ends + 2; each += 1) {
		buffer_free(&each->sequencer.log);
		buffer_free(&each->sequencer.input);
		for (size_t i = 0; i < CONNECTIONS_MAX; i += 1)
			buffer_free(&each->wires[i]);
	}
}

int main(int argc, char *argv[])
{
	CHECK(argc == 3);
	random_state = strtoull(argv[1], NULL, 10);
	for (int trials = atoi(argv[2]); trials > 0; trials -= 1)
		run_trial();
	printf("{\"disconnects\": %zu, \"midPacket\": %zu, \"replays\": %zu}\n", disconnect_count,
	       mid_packet_count, replay_count);
}
