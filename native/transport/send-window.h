/*
 * Limits the unacknowledged data, so that the backlog stays in the transport, where urgent data can pass it. ssh,
 * TCP and routers would otherwise queue megabytes in arrival order.
 *
 * Like TCP Vegas, the window follows the round-trip time: it shrinks if that exceeds the path's own delay by more
 * than a target, and grows otherwise. This is a state machine without I/O.
 */
#ifndef DSH_SEND_WINDOW_H
#define DSH_SEND_WINDOW_H

#include <stdbool.h>

#include "sequencer.h"

/* The bounds of the window. The minimum takes 130 ms at 1 Mbit/s, and the maximum is twice ssh's own window. */
enum { WINDOW_BYTES_MIN = 16 * 1024, WINDOW_BYTES_MAX = 4 * 1024 * 1024 };

/* The window of one connection. Initialize it with send_window_reset. */
struct send_window {
	size_t bytes;
	/* The round-trip time of the path with empty queues, or NEVER, and when it was measured. */
	int64_t base_rtt_ms;
	int64_t base_measured_ms;
	/* The number of samples still to take while the base round-trip time is being measured again. */
	int probe_samples_left;
	/* The offset that follows the latest ACK_REQUEST. */
	uint64_t requested_offset;
	/* The ACK_REQUEST that is being timed: the offset that follows it, or 0, and when it was queued. */
	uint64_t sample_offset;
	int64_t sample_start_ms;
	/* True if the window has been full during that sample. Otherwise there is no reason to enlarge it. */
	bool was_full;
};

/* Forgets all measurements, because a new connection may take a different path. */
void send_window_reset(struct send_window *self);
/* Returns the largest payload that may be sent now, or 0. */
size_t send_window_allowance(const struct send_window *self, const struct sequencer *sequencer);
/* Adapts the window, and queues an ACK_REQUEST if one is due. Call it after sending or receiving packets. */
void send_window_update(struct send_window *self, struct sequencer *sequencer, int64_t time_ms);

#endif
