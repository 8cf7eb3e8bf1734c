/* Forwards stdin, writes remote output, and reports I/O errors that the command cannot see. */
#include "streams.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "diagnostic.h"

/*
 * How long a killed command's dsh waits for the process that reads its output. Unless that process has stalled, it
 * accepts some output within this time, even on a busy node.
 */
enum { STALL_TIMEOUT_MS = 1000 };

static void open_input(struct streams *streams)
{
	struct source *input = &streams->input;
	const struct stdio_setup *stdio = streams->stdio;
	bool is_keyboard = descriptor_mask_has(stdio->terminals, STDIN_FILENO) &&
	                   streams->terminal->supplies_typed_input;
	source_init(input, -1, CLIENT_JOB, STDIN_FILENO);
	if (is_keyboard || stdio->has_input_ended || stdio->has_unreadable_input ||
	    has_standard_input(&stdio->inherited) ||
	    descriptor_mask_has(stdio->null_devices | stdio->closed, STDIN_FILENO))
		return;
	input->descriptor = stdio_reopen(STDIN_FILENO, &input->kind);
	if (stdio->input_file.is_present) {
		input->is_shared_file = true;
		input->file_offset = stdio->input_file.offset;
		/* The runner grants credit only if it has no other way to pass the file to the command. */
		input->credit_bytes = 0;
	}
	input->is_terminal = isatty(STDIN_FILENO);
	if (descriptor_mask_has(stdio->terminals, STDIN_FILENO))
		input->eof_char = streams->terminal->eof_char;
}

void streams_open(struct streams *streams, const struct stdio_setup *stdio, struct terminal *terminal,
                  const struct options *options)
{
	*streams = (struct streams){
		.stdio = stdio,
		.terminal = terminal,
		.is_open = true,
	};
	open_input(streams);
	for (uint8_t stream = 0; stream < STREAM_COUNT; stream += 1)
		sink_init(&streams->outputs[stream], -1, CLIENT_JOB, stream);
	descriptor_relay_open(&streams->inherited, &stdio->inherited, options);
	keyboard_init(&streams->keyboard, stdio, terminal);
}

/*
 * Returns whether output may be written to a stream's descriptor. This is always allowed for stdout and stderr.
 * It is allowed for stdin only if stdin is the sole standard descriptor that refers to the local terminal,
 * because the remote terminal's output then has nowhere else to go.
 */
static bool is_output(const struct streams *streams, uint8_t stream)
{
	const uint8_t outputs = (1 << STDOUT_FILENO) | (1 << STDERR_FILENO);
	return stream != STDIN_FILENO || (streams->stdio->terminals != 0 &&
	                                  (streams->stdio->terminals & outputs) == 0 && isatty(STDIN_FILENO));
}

/*
 * Reports a write error. A reader that has closed its pipe is not an error: the command gets SIGPIPE, as it
 * would locally.
 */
static void report_write_error(struct streams *streams, uint8_t stream)
{
	static const char *const names[] = {"input", "output", "error"};
	struct sink *output = &streams->outputs[stream];
	if (!output->is_broken || output->error == 0 || output->error == EPIPE)
		return;
	print_diagnostic("standard %s: %s", names[stream], strerror(output->error));
	output->error = 0;
	streams->has_io_error = true;
}

/* Reports a read error, which the command would see only as the end of its input. */
static void report_read_error(struct streams *streams)
{
	int error = streams->input.error;
	/* These errors mean that stdin is not readable at all, and the command may not need it. */
	if (error == 0 || error == EISDIR || error == EBADF || error == EINVAL)
		return;
	print_diagnostic("standard input: %s", strerror(error));
	streams->input.error = 0;
	streams->has_io_error = true;
}

/*
 * Converts CRLF to LF, because the remote terminal has added a carriage return and the local one adds another.
 */
static size_t strip_carriage_returns(const uint8_t *bytes, size_t length, uint8_t *stripped)
{
	size_t stripped_length = 0;
	for (size_t i = 0; i < length; i += 1)
		if (bytes[i] != '\r' || i + 1 == length || bytes[i + 1] != '\n')
			stripped[stripped_length++] = bytes[i];
	return stripped_length;
}

/* Returns whether the remote terminal has converted LF to CRLF in this stream's output. */
static bool has_added_carriage_returns(const struct streams *streams, uint8_t stream)
{
	return streams->terminal->translates_newlines &&
	       (stream == STDIN_FILENO || descriptor_mask_has(streams->stdio->terminals, stream));
}

static bool handle_data(struct streams *streams, struct link *link, uint8_t stream, const uint8_t *bytes,
                        size_t length)
{
	static uint8_t stripped[DATA_BYTES_MAX];
	if (stream >= STREAM_COUNT || !is_output(streams, stream))
		return true;
	struct sink *output = &streams->outputs[stream];
	/* An output is opened only for its first data, because most commands print nothing. */
	if (output->descriptor < 0 && !output->is_broken)
		output->descriptor = stdio_reopen(stream, &output->kind);
	if (has_added_carriage_returns(streams, stream)) {
		size_t stripped_length = strip_carriage_returns(bytes, length, stripped);
		if (stripped_length < length)
			link_send_credit(link, CLIENT_JOB, stream, length - stripped_length);
		bytes = stripped;
		length = stripped_length;
	}
	bool is_within_window = sink_handle_data(output, link, bytes, length);
	report_write_error(streams, stream);
	return is_within_window;
}

bool streams_handle_frame(struct streams *streams, const struct frame *frame, struct link *link)
{
	const uint8_t *payload = frame->payload;
	if (!streams->is_open)
		return true;
	if (is_inherited_frame(frame))
		return descriptor_relay_handle_frame(&streams->inherited, frame, link);
	/* EOF on an output needs no action, because the local outputs close when this process exits. */
	switch (frame->type) {
	case FRAME_DATA:
		return handle_data(streams, link, payload[0], payload + 1, frame->length - 1);
	case FRAME_CREDIT:
		if (payload[0] == STDIN_FILENO)
			streams->input.credit_bytes += decode_credit_frame(payload).bytes;
		break;
	case FRAME_BROKEN:
		if (payload[0] == STDIN_FILENO)
			source_close(&streams->input);
		else if (payload[0] == KEYBOARD_STREAM)
			keyboard_close(&streams->keyboard);
		break;
	case FRAME_KEYS:
		keyboard_handle_input_wanted(&streams->keyboard);
		break;
	case FRAME_MODES:
		terminal_apply_modes(streams->terminal, payload);
		keyboard_reset(&streams->keyboard);
		break;
	}
	return true;
}

void streams_send_window_size(const struct streams *streams, struct link *link)
{
	struct winsize window;
	uint8_t payload[RESIZE_FRAME_BYTES];
	if (!streams->is_open || streams->terminal->descriptor < 0 ||
	    ioctl(streams->terminal->descriptor, TIOCGWINSZ, &window) < 0)
		return;
	encode_resize_frame(payload, (struct resize_frame){window.ws_row, window.ws_col});
	link_send(link, CLIENT_JOB, FRAME_RESIZE, payload, sizeof payload);
}

/*
 * Returns whether stdin may be read now. If stdin is a terminal but the command has no remote terminal, stdin
 * is read like a pipe, but only while dsh is in the foreground.
 */
static bool may_read(const struct source *input)
{
	return !input->is_terminal || !is_in_background(input->descriptor);
}

int streams_watch(struct streams *streams, struct watch_list *list, const struct link *link)
{
	struct source *input = &streams->input;
	if (!streams->is_open)
		return -1;
	int wait_ms = keyboard_watch(&streams->keyboard, list);
	streams->input_watch_index = -1;
	if (source_should_poll(input) && !may_read(input))
		wait_ms = FOREGROUND_POLL_MS;
	else if (source_should_poll(input) && !link_is_congested(link))
		streams->input_watch_index = watch_add(list, input->descriptor, POLLIN);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		streams->output_watch_indexes[stream] = sink_watch(&streams->outputs[stream], list);
	descriptor_relay_watch(&streams->inherited, list, link);
	if (streams->stall_deadline_ms != 0)
		wait_ms = min_timeout_ms(wait_ms, ms_until(streams->stall_deadline_ms));
	return wait_ms;
}

/* Gives up on outputs whose reader has stalled, after streams_limit_stalls. */
static void check_stall(struct streams *streams, const struct watch_list *list, struct link *link)
{
	bool is_waiting = false, has_progress = false;
	for (int stream = 0; stream < STREAM_COUNT; stream += 1) {
		is_waiting |= streams->output_watch_indexes[stream] >= 0;
		has_progress |= watch_is_ready(list, streams->output_watch_indexes[stream]);
	}
	if (!is_waiting || has_progress) {
		streams_limit_stalls(streams);
	} else if (now_ms() >= streams->stall_deadline_ms) {
		streams->stall_deadline_ms = 0;
		link_send_byte(link, CLIENT_JOB, FRAME_BROKEN, STDOUT_FILENO);
		link_send_byte(link, CLIENT_JOB, FRAME_BROKEN, STDERR_FILENO);
	}
}

void streams_handle_events(struct streams *streams, const struct watch_list *list, struct link *link)
{
	struct source *input = &streams->input;
	if (!streams->is_open)
		return;
	if (streams->stall_deadline_ms != 0)
		check_stall(streams, list, link);
	for (uint8_t stream = 0; stream < STREAM_COUNT; stream += 1) {
		if (!watch_is_ready(list, streams->output_watch_indexes[stream]))
			continue;
		sink_write(&streams->outputs[stream], link);
		report_write_error(streams, stream);
	}
	/* A frame from the agent may have closed the input since it was polled. */
	if (watch_is_ready(list, streams->input_watch_index) && input->descriptor >= 0 && may_read(input))
		source_read(input, link);
	report_read_error(streams);
	descriptor_relay_handle_events(&streams->inherited, list, link);
	keyboard_handle(&streams->keyboard, list, link);
}

void streams_limit_stalls(struct streams *streams)
{
	streams->stall_deadline_ms = now_ms() + STALL_TIMEOUT_MS;
}

void streams_close_input(struct streams *streams)
{
	if (!streams->is_open)
		return;
	source_close(&streams->input);
	keyboard_close(&streams->keyboard);
	descriptor_relay_finish(&streams->inherited);
}

void streams_flush(struct streams *streams, struct link *link, bool waits_forever)
{
	struct watch_list list = {0};
	for (;;) {
		list.count = 0;
		streams_watch(streams, &list, link);
		if (list.count == 0 ||
		    poll(list.entries, list.count, waits_forever ? -1 : STALL_TIMEOUT_MS) == 0)
			break;
		streams_handle_events(streams, &list, link);
		/* Discard the queued CREDIT frames, because the command has finished. */
		buffer_free(&link->queued);
	}
	free(list.entries);
}
