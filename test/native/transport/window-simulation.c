/*
 * Saturates a simulated link with an unbounded queue, in virtual time, and prints how much of the link the send
 * window uses and how long data waits in that queue. The arguments are the rate in bytes per millisecond, the
 * round-trip time, and a delay that other traffic adds after the first second.
 */
#include "send-window.h"
#include "simulation.h"

enum { WARM_UP_MS = 15 * 1000, DURATION_MS = 40 * 1000 };

int main(int argc, char *argv[])
{
	/* The latest ACK_REQUEST that has left the queue by each time, filed under when its ACK arrives. */
	static uint64_t acks[2 * DURATION_MS];
	static uint64_t requests[1024 * 1024];
	CHECK(argc == 4);
	uint64_t rate = strtoull(argv[1], NULL, 10), transmitted = 0, warm_offset = 0, queue_bytes_max = 0;
	size_t request_count = 0, next_request = 0;
	/* The window looks only at offsets, so the data itself is left out. */
	struct sequencer sender = {0};
	struct send_window window;
	send_window_reset(&window);
	for (int time_ms = 0; time_ms < DURATION_MS; time_ms += 1) {
		if (acks[time_ms] > sender.acknowledged_offset)
			sender.acknowledged_offset = acks[time_ms];
		for (size_t length = 1; length > 0; sender.log_offset += length) {
			send_window_update(&window, &sender, time_ms);
			if (request_count == 0 || window.requested_offset > requests[request_count - 1])
				requests[request_count++] = window.requested_offset;
			length = send_window_allowance(&window, &sender);
		}
		uint64_t queue_bytes = sequencer_end_offset(&sender) - transmitted;
		transmitted += queue_bytes < rate ? queue_bytes : rate;
		int rtt_ms = atoi(argv[2]) + (time_ms < 1000 ? 0 : atoi(argv[3]));
		while (next_request < request_count && requests[next_request] <= transmitted)
			acks[time_ms + rtt_ms] = requests[next_request++];
		if (time_ms < WARM_UP_MS)
			warm_offset = transmitted;
		else if (queue_bytes > queue_bytes_max)
			queue_bytes_max = queue_bytes;
	}
	printf("{\"utilization\": %.3f, \"queueMs\": %ju}\n",
	       (double)(transmitted - warm_offset) / (double)rate / (DURATION_MS - WARM_UP_MS),
	       (uintmax_t)(queue_bytes_max / rate));
	buffer_free(&sender.log);
}
