/* Moves the data of inherited descriptors, and finds out what the command has read and closed. */
#include "inherited-streams.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clock.h"
#include "descendants.h"
#include "descriptors.h"
#include "memory.h"
#include "started-frame.h"

/*
 * The interval between checks of a socket, and the longest one for a pipe. No event reports that a pipe was
 * read, so it is measured after an eighth of its idle time.
 */
enum { CHECK_INTERVAL_MS = 200 };

static bool open_stream(struct inherited_stream *self, const struct inherited *inherited, int *command_end)
{
	int pair[2];
	bool is_input = (inherited->directions & INHERITED_INPUT) != 0;
	self->is_socket = inherited->directions == (INHERITED_INPUT | INHERITED_OUTPUT);
	if ((self->is_socket ? socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair)
	                     : pipe2(pair, O_CLOEXEC)) < 0)
		return false;
	int own_end = pair[is_input];
	*command_end = pair[!is_input];
	*(is_input ? &self->input.descriptor : &self->output.descriptor) = own_end;
	set_nonblocking(own_end);
	/* Most commands inherit a stdin on which nothing ever arrives, and should cost no frames for it. */
	self->should_report_close = inherited->number != STDIN_FILENO;
	if (!self->is_socket)
		return !is_input || (self->probe = duplicate_above_stderr(own_end)) >= 0;
	self->check_at_ms = now_ms() + CHECK_INTERVAL_MS;
	return (self->probe = duplicate_above_stderr(*command_end)) >= 0 &&
	       (self->output.descriptor = duplicate_above_stderr(own_end)) >= 0;
}

bool inherited_streams_open(struct job *job, const struct command *command, int *ends)
{
	job->inherited = allocate(command->inherited_count, sizeof *job->inherited);
	for (size_t i = 0; i < command->inherited_count; i += 1) {
		struct inherited_stream *self = &job->inherited[job->inherited_count++];
		sink_init(&self->input, -1, job->number, (uint8_t)(FIRST_INHERITED_STREAM + i));
		source_init(&self->output, -1, job->number, self->input.stream);
		self->output.write_barrier = job->write_barrier;
		self->input.is_silent = self->output.is_output = true;
		self->probe = self->input_watch_index = self->output_watch_index = -1;
		self->measure_at_ms = self->check_at_ms = NEVER;
		if (command->inherited[i].directions != 0 &&
		    !open_stream(self, &command->inherited[i], &ends[i]))
			return false;
	}
	return true;
}

static void send_event(struct job *job, const struct inherited_stream *self, uint8_t type, struct link *link)
{
	send_started_frame(job, link);
	send_write_barrier(&job->write_barrier, link, job->number);
	link_send_byte(link, job->number, type, self->input.stream);
}

static void report_reads(struct job *job, struct inherited_stream *self, struct link *link)
{
	int unread_bytes;
	uint64_t outstanding_bytes = self->input.written_bytes - self->credited_bytes;
	/* What a lost command has read must stay available to its retry. */
	if (outstanding_bytes == 0 || job->loss_cause != NULL ||
	    ioctl(self->probe, FIONREAD, &unread_bytes) < 0 || (uint64_t)unread_bytes >= outstanding_bytes)
		return;
	size_t read_bytes = (size_t)outstanding_bytes - (size_t)unread_bytes;
	send_started_frame(job, link);
	link_send_credit(link, job->number, self->input.stream, read_bytes);
	self->credited_bytes += read_bytes;
	self->active_ms = now_ms();
}

void inherited_streams_report_reads(struct job *job, struct link *link)
{
	for (size_t i = 0; i < job->inherited_count; i += 1)
		report_reads(job, &job->inherited[i], link);
}

/* Stops the input and the checks, and lets the output drain. */
static void finish_stream(struct job *job, struct inherited_stream *self, struct link *link)
{
	report_reads(job, self, link);
	struct pollfd socket = {.fd = self->output.descriptor, .events = POLLRDHUP};
	if (self->is_socket && self->probe >= 0)
		self->has_pending_shutdown = poll(&socket, 1, 0) > 0;
	sink_close(&self->input);
	close_descriptor(&self->probe);
	self->measure_at_ms = self->check_at_ms = NEVER;
	if (!self->output.is_reading_final_bytes)
		source_limit_to_buffered(&self->output);
}

/* Replaces a pipe's probe with a read end, which does not hide EOF from the command. Returns false on failure. */
static bool probe_read_end(struct inherited_stream *self)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", self->probe);
	int reader = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (reader < 0)
		return false;
	close(self->probe);
	self->probe = reader;
	return true;
}

static void pass_eof(struct inherited_stream *self, bool is_drained)
{
	if (!self->has_passed_eof && (is_drained || self->is_socket || probe_read_end(self))) {
		self->has_passed_eof = true;
		shutdown(self->input.descriptor, SHUT_WR);
		sink_close(&self->input);
	}
	if (is_drained && !self->is_socket)
		close_descriptor(&self->probe);
}

/* Reports reads, schedules the next measurement, and passes EOF on once all input is written. */
static void measure_input(struct job *job, struct inherited_stream *self, struct link *link)
{
	report_reads(job, self, link);
	bool is_drained =
		self->credited_bytes == self->input.written_bytes && buffer_length(&self->input.pending) == 0;
	self->measure_at_ms =
		is_drained || self->probe < 0
			? NEVER
			: now_ms() + MIN(1 + (now_ms() - self->active_ms) / 8, CHECK_INTERVAL_MS);
	if (self->has_input_ended && buffer_length(&self->input.pending) == 0)
		pass_eof(self, is_drained);
}

/* Looks for a close that the probe hides. One search can miss a socket that is changing hands. */
static void check_socket(struct job *job, struct inherited_stream *self, struct link *link)
{
	self->check_at_ms = now_ms() + CHECK_INTERVAL_MS;
	self->missing_count =
		is_open_in_descendants(job->supervisor.pid, self->probe) ? 0 : self->missing_count + 1;
	if (self->missing_count == 2)
		finish_stream(job, self, link);
}

bool inherited_streams_handle_frame(struct job *job, const struct frame *frame, struct link *link)
{
	size_t index = (size_t)frame->payload[0] - FIRST_INHERITED_STREAM;
	if (index >= job->inherited_count)
		return true;
	struct inherited_stream *self = &job->inherited[index];
	if (frame->type == FRAME_CREDIT)
		self->output.credit_bytes += decode_credit_frame(frame->payload).bytes;
	else if (frame->type == FRAME_BROKEN) {
		shutdown(self->output.descriptor, SHUT_RD);
		source_close(&self->output);
	} else {
		self->active_ms = self->measure_at_ms = now_ms();
		self->should_report_close |= self->probe >= 0;
		self->has_input_ended = self->has_input_ended || frame->type == FRAME_EOF;
		return sink_handle_data(&self->input, link, frame->payload + 1, frame->length - 1);
	}
	return true;
}

void inherited_streams_watch(struct job *job, struct watch_list *list, bool is_paused)
{
	for (size_t i = 0; i < job->inherited_count; i += 1) {
		struct inherited_stream *self = &job->inherited[i];
		self->input_watch_index = self->output_watch_index = -1;
		if (job->command_pid == 0)
			continue;
		list->wait_ms =
			min_timeout_ms(list->wait_ms, ms_until(MIN(self->measure_at_ms, self->check_at_ms)));
		self->input_watch_index = sink_watch(&self->input, list);
		/* An idle pipe reports POLLERR when the command has closed it. */
		if (self->input_watch_index < 0 && self->probe >= 0 && !self->is_socket &&
		    self->should_report_close && !self->has_passed_eof)
			self->input_watch_index = watch_add(list, self->probe, 0);
		if (!is_paused)
			self->output_watch_index = source_watch(&self->output, list);
	}
}

static void relay_output(struct job *job, struct inherited_stream *self, struct link *link)
{
	send_started_frame(job, link);
	inherited_streams_report_reads(job, link);
	source_read(&self->output, link);
	/* While the probe keeps a socket open, only shutdown(2) can end its output. */
	if (self->is_socket && self->probe >= 0 && self->output.descriptor < 0)
		send_event(job, self, FRAME_EOF, link);
}

static void report_if_closed(struct job *job, struct inherited_stream *self, struct link *link)
{
	if (!self->should_report_close || self->probe >= 0 || self->output.descriptor >= 0)
		return;
	self->should_report_close = false;
	if (self->has_pending_shutdown)
		send_event(job, self, FRAME_EOF, link);
	send_event(job, self, FRAME_DESCRIPTOR_CLOSED, link);
}

void inherited_streams_handle_events(struct job *job, const struct watch_list *list, struct link *link)
{
	for (size_t i = 0; job->command_pid != 0 && i < job->inherited_count; i += 1) {
		struct inherited_stream *self = &job->inherited[i];
		if (source_is_ready(&self->output, list, self->output_watch_index) &&
		    !link_is_congested(link))
			relay_output(job, self, link);
		if (watch_is_ready(list, self->input_watch_index)) {
			self->active_ms = self->measure_at_ms = now_ms();
			if (buffer_length(&self->input.pending) > 0)
				sink_write(&self->input, link);
			else
				finish_stream(job, self, link);
		}
		if (self->measure_at_ms <= now_ms())
			measure_input(job, self, link);
		if (self->check_at_ms <= now_ms())
			check_socket(job, self, link);
		report_if_closed(job, self, link);
	}
}

void inherited_streams_finish(struct job *job, struct link *link)
{
	for (size_t i = 0; i < job->inherited_count; i += 1) {
		finish_stream(job, &job->inherited[i], link);
		report_if_closed(job, &job->inherited[i], link);
	}
}

void inherited_streams_close(struct job *job)
{
	for (size_t i = 0; i < job->inherited_count; i += 1) {
		sink_close(&job->inherited[i].input);
		source_close(&job->inherited[i].output);
		close_descriptor(&job->inherited[i].probe);
	}
	free(job->inherited);
	job->inherited = NULL;
	job->inherited_count = 0;
}
