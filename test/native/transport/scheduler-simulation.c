/*
 * Feeds the frame scheduler random frames in random pieces, and drains it in random pieces. Each job's data and
 * ordinary frames must come out complete and in order, and a signal must never wait for data.
 */
#include <string.h>

#include "bytes.h"
#include "frame-scheduler.h"
#include "link.h"
#include "simulation.h"

enum { JOB_COUNT = 5, FRAME_COUNT = 300, CAPACITY_MAX = 100 * 1000 };

/* A job's progress on one side. Each NOTICE carries the sum of both counts, which fixes its place. */
struct progress {
	uint64_t data_bytes, notice_count;
};

static struct progress sent[JOB_COUNT], received[JOB_COUNT];
static size_t overtake_count;

static void send_frame(struct link *source)
{
	static uint8_t payload[1 + DATA_BYTES_MAX];
	uint32_t job = (uint32_t)random_below(JOB_COUNT);
	size_t kind = random_below(6), length = random_size(DATA_BYTES_MAX);
	if (kind == 0) {
		write_u64(payload, sent[job].data_bytes + sent[job].notice_count++);
		link_send(source, job, FRAME_NOTICE, payload, 8 + length % 4000);
		return;
	}
	payload[0] = 1;
	for (size_t i = 0; i < length; i += 1)
		payload[1 + i] = expected_byte(job, sent[job].data_bytes++);
	link_send(source, job, FRAME_DATA, payload, 1 + length);
}

/* Checks the complete frames that have come out. Returns true if an expected signal is still missing. */
static bool check_frames(struct link *sink, bool expects_signal)
{
	struct frame frame;
	enum frame_read_result result;
	for (; (result = link_peek_frame(sink, &frame)) == FRAME_COMPLETE; link_consume_frame(sink, &frame)) {
		struct progress *job = &received[frame.job];
		CHECK(frame.job < JOB_COUNT);
		if (frame.type == FRAME_SIGNAL) {
			CHECK(expects_signal);
			expects_signal = false;
			overtake_count += job->data_bytes < sent[frame.job].data_bytes;
		} else if (frame.type == FRAME_NOTICE) {
			CHECK(read_u64(frame.payload) == job->data_bytes + job->notice_count++);
		} else {
			CHECK((frame.type == FRAME_DATA || frame.type == FRAME_FRAGMENT) &&
			      frame.payload[0] == 1 && !expects_signal);
			for (size_t i = 1; i < frame.length; i += 1)
				CHECK(frame.payload[i] == expected_byte(frame.job, job->data_bytes++));
		}
	}
	CHECK(result == FRAME_PARTIAL);
	return expects_signal;
}

static bool drain(struct frame_scheduler *scheduler, struct link *sink, size_t capacity, bool expects_signal)
{
	size_t length = frame_scheduler_take(scheduler, buffer_reserve(&sink->received, capacity), capacity);
	CHECK(length <= capacity && !scheduler->is_invalid);
	buffer_commit(&sink->received, length);
	return check_frames(sink, expects_signal);
}

static void feed(struct frame_scheduler *scheduler, struct link *source, size_t length)
{
	buffer_append(&scheduler->input, buffer_front(&source->queued), length);
	buffer_consume(&source->queued, length);
}

static void send_signal(struct frame_scheduler *scheduler, struct link *source, struct link *sink)
{
	link_send(source, (uint32_t)random_below(JOB_COUNT), FRAME_SIGNAL, (uint8_t[]){15, 0},
	          SIGNAL_FRAME_BYTES);
	feed(scheduler, source, buffer_length(&source->queued));
	drain(scheduler, sink, 0, true);
	while (drain(scheduler, sink, random_size(CAPACITY_MAX), true))
		continue;
}

static void run_trial(void)
{
	struct frame_scheduler scheduler = {0};
	struct link source = {0}, sink = {0};
	for (int i = 0; i < FRAME_COUNT; i += 1) {
		send_frame(&source);
		feed(&scheduler, &source, random_size(buffer_length(&source.queued)));
		drain(&scheduler, &sink, random_size(CAPACITY_MAX), false);
		if (random_below(10) == 0)
			send_signal(&scheduler, &source, &sink);
	}
	feed(&scheduler, &source, buffer_length(&source.queued));
	while (frame_scheduler_length(&scheduler) > 0)
		drain(&scheduler, &sink, random_size(CAPACITY_MAX), false);
	CHECK(memcmp(sent, received, sizeof sent) == 0 && buffer_length(&sink.received) == 0);
	frame_scheduler_free(&scheduler);
	buffer_free(&source.queued);
	buffer_free(&sink.received);
}

int main(int argc, char *argv[])
{
	CHECK(argc == 3);
	random_state = strtoull(argv[1], NULL, 10);
	for (int trials = atoi(argv[2]); trials > 0; trials -= 1)
		run_trial();
	printf("{\"overtakes\": %zu}\n", overtake_count);
}
