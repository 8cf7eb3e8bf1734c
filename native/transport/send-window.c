/* Measures round trips and adapts the send window to them. */
#include "send-window.h"

#include <sys/param.h>

#include "clock.h"

enum {
	/* The tolerated queueing delay, on top of half the base round-trip time. It absorbs Wi-Fi's jitter. */
	TARGET_DELAY_MS = 40,
	/*
	 * The number of acknowledgments per window. A stream that becomes active waits for at most one of
	 * these parts.
	 */
	PART_COUNT = 4,
	/* The smallest allowance. Less room counts as none, so that packets do not become tiny. */
	ALLOWANCE_BYTES_MIN = 1024,
	/*
	 * How long a base round-trip time stays valid. Excess delay may come from other traffic or a new
	 * route, and yielding to that would starve the transport. So, as in BBR, an old base is measured
	 * again: with a tiny window, and for long enough to drain the queue.
	 */
	BASE_LIFETIME_MS = 4000,
	BASE_LIFETIME_RTTS = 64,
	PROBE_WINDOW_BYTES = 4096,
	PROBE_SAMPLE_COUNT = 2,
};

void send_window_reset(struct send_window *self)
{
	*self = (struct send_window){.bytes = 2 * WINDOW_BYTES_MIN, .base_rtt_ms = NEVER};
}

static size_t current_bytes(const struct send_window *self)
{
	return self->probe_samples_left > 0 ? PROBE_WINDOW_BYTES : self->bytes;
}

size_t send_window_allowance(const struct send_window *self, const struct sequencer *sequencer)
{
	size_t bytes = current_bytes(self), used_bytes = sequencer_unacknowledged_bytes(sequencer);
	if (used_bytes + ALLOWANCE_BYTES_MIN > bytes)
		return 0;
	return MIN(bytes - used_bytes, MIN(bytes / PART_COUNT, PACKET_PAYLOAD_BYTES_MAX));
}

static void finish_sample(struct send_window *self, int64_t time_ms)
{
	int64_t rtt_ms = time_ms - self->sample_start_ms;
	self->sample_offset = 0;
	if (rtt_ms <= self->base_rtt_ms) {
		self->base_rtt_ms = rtt_ms;
		self->base_measured_ms = time_ms;
	}
	if (self->probe_samples_left > 0) {
		self->probe_samples_left -= 1;
		return;
	}
	int64_t target_ms = self->base_rtt_ms + self->base_rtt_ms / 2 + TARGET_DELAY_MS;
	size_t ideal_bytes = (size_t)((int64_t)self->bytes * target_ms / (rtt_ms + 1));
	size_t limit_bytes = MIN(self->was_full ? 2 * self->bytes : self->bytes, WINDOW_BYTES_MAX);
	self->bytes = MAX(MIN(ideal_bytes, limit_bytes), WINDOW_BYTES_MIN);
	bool is_limited_by_delay = rtt_ms > target_ms - TARGET_DELAY_MS / 4;
	int64_t lifetime_ms = BASE_LIFETIME_MS + BASE_LIFETIME_RTTS * self->base_rtt_ms;
	if (is_limited_by_delay && time_ms - self->base_measured_ms > lifetime_ms) {
		self->base_rtt_ms = NEVER;
		self->probe_samples_left = PROBE_SAMPLE_COUNT;
	}
}

static void request_ack(struct send_window *self, struct sequencer *sequencer, int64_t time_ms)
{
	sequencer_send(sequencer, (struct packet){.type = PACKET_ACK_REQUEST});
	self->requested_offset = sequencer_end_offset(sequencer);
	if (self->sample_offset != 0)
		return;
	self->sample_offset = self->requested_offset;
	self->sample_start_ms = time_ms;
	self->was_full = false;
}

void send_window_update(struct send_window *self, struct sequencer *sequencer, int64_t time_ms)
{
	if (self->sample_offset != 0 && sequencer->acknowledged_offset >= self->sample_offset)
		finish_sample(self, time_ms);
	if (self->requested_offset < sequencer->acknowledged_offset)
		self->requested_offset = sequencer->acknowledged_offset;
	if (sequencer_end_offset(sequencer) - self->requested_offset >= current_bytes(self) / PART_COUNT)
		request_ack(self, sequencer, time_ms);
	self->was_full = self->was_full || send_window_allowance(self, sequencer) == 0;
}
