/* Sorts a stream's frames into an express queue and one queue per job, and drains those in turn. */
#include "frame-scheduler.h"

#include <stdlib.h>
#include <string.h>

#include "frame.h"
#include "memory.h"

/* A DATA frame's header and stream number. */
enum { DATA_PREFIX_BYTES = FRAME_HEADER_BYTES + 1 };

struct job_queue {
	struct job_queue *next;
	uint32_t job;
	struct buffer frames;
};

/* Decodes the first frame of `frames`, and returns its size. Returns 0 if there is no complete frame. */
static size_t peek_frame(struct frame_scheduler *self, const struct buffer *frames, struct frame *frame)
{
	enum frame_read_result result = frame_read(buffer_front(frames), buffer_length(frames), frame);
	self->is_invalid = self->is_invalid || result == FRAME_INVALID;
	return result == FRAME_COMPLETE ? FRAME_HEADER_BYTES + frame->length : 0;
}

static size_t take_bytes(struct buffer *source, uint8_t *output, size_t capacity)
{
	size_t length = buffer_length(source) < capacity ? buffer_length(source) : capacity;
	memcpy(output, buffer_front(source), length);
	buffer_consume(source, length);
	return length;
}

static void move_bytes(struct buffer *source, struct buffer *destination, size_t length)
{
	buffer_commit(destination, take_bytes(source, buffer_reserve(destination, length), length));
}

/* Returns true if a frame may pass its own job's data. It cannot pass START or STARTED, which precede any data. */
static bool is_urgent(const struct frame *frame)
{
	switch (frame->type) {
	case FRAME_SIGNAL:
	case FRAME_ABANDON:
	case FRAME_RESIZE:
	case FRAME_CREDIT:
	case FRAME_BROKEN:
		return true;
	default:
		return frame->type == FRAME_DATA && frame->payload[0] == KEYBOARD_STREAM;
	}
}

/* Returns the job's queue in which a frame must wait, or NULL for the express queue. */
static struct job_queue *choose_queue(struct frame_scheduler *self, const struct frame *frame)
{
	if (is_urgent(frame))
		return NULL;
	struct job_queue *queue = self->queues;
	while (queue != NULL && queue->job != frame->job)
		queue = queue->next;
	if (queue != NULL || frame->type != FRAME_DATA)
		return queue;
	queue = allocate(1, sizeof *queue);
	*queue = (struct job_queue){.next = self->queues, .job = frame->job};
	return self->queues = queue;
}

static void sort_input(struct frame_scheduler *self)
{
	struct frame frame;
	for (size_t frame_bytes; (frame_bytes = peek_frame(self, &self->input, &frame)) > 0;) {
		struct job_queue *queue = choose_queue(self, &frame);
		self->queued_bytes += queue != NULL ? frame_bytes : 0;
		move_bytes(&self->input, queue != NULL ? &queue->frames : &self->express, frame_bytes);
	}
}

/* Takes the start of the DATA frame at the front of `frames` as a FRAGMENT, and leaves the rest there. */
static size_t split_data(struct buffer *frames, const struct frame *frame, uint8_t *output, size_t capacity)
{
	size_t data_bytes = capacity - DATA_PREFIX_BYTES;
	memcpy(output, buffer_front(frames), capacity);
	frame_write_header(output, frame->job, FRAME_FRAGMENT, 1 + data_bytes);
	buffer_consume(frames, data_bytes);
	uint8_t *rest = (uint8_t *)buffer_front(frames);
	frame_write_header(rest, frame->job, FRAME_DATA, frame->length - data_bytes);
	rest[FRAME_HEADER_BYTES] = output[FRAME_HEADER_BYTES];
	return capacity;
}

static void end_turn(struct frame_scheduler *self)
{
	struct job_queue *queue = self->queues;
	self->queues = queue->next;
	if (buffer_length(&queue->frames) == 0) {
		buffer_free(&queue->frames);
		free(queue);
		return;
	}
	struct job_queue **last = &self->queues;
	while (*last != NULL)
		last = &(*last)->next;
	queue->next = NULL;
	*last = queue;
}

/* Takes the first job's first frame, or a part of it. Only DATA can be split, so others go through `express`. */
static size_t take_turn(struct frame_scheduler *self, uint8_t *output, size_t capacity)
{
	struct frame frame;
	struct buffer *frames = &self->queues->frames;
	size_t queued_bytes = buffer_length(frames);
	size_t frame_bytes = peek_frame(self, frames, &frame);
	size_t length = 0;
	if (frame_bytes <= capacity)
		length = take_bytes(frames, output, frame_bytes);
	else if (frame.type == FRAME_DATA)
		length = split_data(frames, &frame, output, capacity);
	else
		move_bytes(frames, &self->express, frame_bytes);
	self->queued_bytes -= queued_bytes - buffer_length(frames);
	/* A job's last frames, such as its exit status, belong to the turn of the data before them. */
	if (length == capacity || peek_frame(self, frames, &frame) == 0 || frame.type == FRAME_DATA)
		end_turn(self);
	return length;
}

size_t frame_scheduler_take(struct frame_scheduler *self, uint8_t *output, size_t capacity)
{
	struct frame frame;
	size_t length = 0;
	/* Without a backlog, frames pass through unchanged. */
	while (buffer_length(&self->express) == 0 && self->queues == NULL) {
		size_t frame_bytes = peek_frame(self, &self->input, &frame);
		if (frame_bytes == 0 || frame_bytes > capacity - length)
			break;
		length += take_bytes(&self->input, output + length, frame_bytes);
	}
	sort_input(self);
	for (;;) {
		if (buffer_length(&self->express) > 0 && length < capacity)
			length += take_bytes(&self->express, output + length, capacity - length);
		else if (self->queues != NULL && capacity - length > DATA_PREFIX_BYTES)
			length += take_turn(self, output + length, capacity - length);
		else
			return length;
	}
}

size_t frame_scheduler_length(const struct frame_scheduler *self)
{
	return buffer_length(&self->input) + buffer_length(&self->express) + self->queued_bytes;
}

void frame_scheduler_free(struct frame_scheduler *self)
{
	while (self->queues != NULL) {
		buffer_free(&self->queues->frames);
		end_turn(self);
	}
	buffer_free(&self->input);
	buffer_free(&self->express);
}
