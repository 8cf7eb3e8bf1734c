/*
 * Decides the order in which a stream's frames (frame.h) are sent when they cannot all be sent at once. The
 * result is again a sequence of frames, so the receiver needs no counterpart. This is a state machine without I/O.
 *
 * Signals and other urgent frames go first. The remaining frames of a job keep their order. Jobs take turns, and
 * one that had nothing queued goes next, as in fq_codel.
 */
#ifndef DSH_FRAME_SCHEDULER_H
#define DSH_FRAME_SCHEDULER_H

#include <stdbool.h>

#include "buffer.h"

/* The frames that wait to be sent. A zeroed struct is empty. */
struct frame_scheduler {
	/* The frames in their original order. The user appends to this buffer, in pieces of any size. */
	struct buffer input;
	/* The frames that go next. The first may have been sent in part. */
	struct buffer express;
	/* The queues of the jobs that have DATA waiting, in the order of their turns. */
	struct job_queue *queues;
	/* The total size of those queues. */
	size_t queued_bytes;
	/* True once `input` has contained a malformed frame. Nothing after it is sent. */
	bool is_invalid;
};

/* Moves up to `capacity` bytes to `output`, and returns their number. Splits DATA frames to fit. */
size_t frame_scheduler_take(struct frame_scheduler *self, uint8_t *output, size_t capacity);
/* Returns the number of bytes that the scheduler holds. */
size_t frame_scheduler_length(const struct frame_scheduler *self);
/* Discards all frames and frees the memory. */
void frame_scheduler_free(struct frame_scheduler *self);

#endif
