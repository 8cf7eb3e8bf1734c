#include "streams.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "diagnostic.h"

/* A living reader takes some output within this time, even on a busy machine. */
enum { STANDSTILL_MS = 1000 };

static void open_input(struct streams *streams)
{
	struct source *input = &streams->input;
	const struct standard *standard = streams->standard;
	bool is_keyboard = standard_has(standard->terminals, STDIN_FILENO) && streams->terminal->has_keyboard;
	enum descriptor_kind kind;
	source_init(input, -1, CLIENT_JOB, STDIN_FILENO);
	if (is_keyboard || standard_has(standard->null_devices | standard->closed, STDIN_FILENO))
		return;
	input->descriptor = standard_open(STDIN_FILENO, &kind);
	input->kind = kind;
	input->is_terminal = isatty(STDIN_FILENO);
	if (standard_has(standard->terminals, STDIN_FILENO))
		input->end_key = streams->terminal->end_key;
}

void streams_open(struct streams *streams, const struct standard *standard, struct terminal *terminal)
{
	*streams = (struct streams){
		.standard = standard,
		.terminal = terminal,
		.is_open = true,
		.watched_input = -1,
		.watched_outputs = {-1, -1, -1},
	};
	open_input(streams);
	keyboard_open(&streams->keyboard, standard, terminal);
}

/* Descriptor 0 counts as an output only if it is a terminal, and stdout and stderr are not on it. */
static bool is_output(const struct streams *streams, uint8_t stream)
{
	const uint8_t outputs = (1 << STDOUT_FILENO) | (1 << STDERR_FILENO);
	return stream != STDIN_FILENO ||
	       (streams->standard->terminals != 0 && (streams->standard->terminals & outputs) == 0 &&
	        isatty(STDIN_FILENO));
}

/* Called for the first byte, because most commands print nothing. */
static void open_output(struct streams *streams, uint8_t stream)
{
	enum descriptor_kind kind;
	struct sink *output = &streams->outputs[stream];
	sink_init(output, standard_open(stream, &kind), CLIENT_JOB, stream);
	output->kind = kind;
	streams->is_output_open[stream] = true;
}

/* It is not an error if the reader is gone: the command gets SIGPIPE, as it would here. */
static void report_loss(struct streams *streams, uint8_t stream)
{
	static const char *const names[] = {"input", "output", "error"};
	struct sink *output = &streams->outputs[stream];
	if (!output->is_broken || output->error == 0 || output->error == EPIPE)
		return;
	complain("standard %s: %s", names[stream], strerror(output->error));
	output->error = 0;
	streams->has_loss = true;
}

/* A read error looks like the end of input to the command, so report it here. */
static void report_unread(struct streams *streams)
{
	int error = streams->input.error;
	/* These errors mean that the input is not readable at all. The command may not need it either. */
	if (error == 0 || error == EISDIR || error == EBADF || error == EINVAL)
		return;
	complain("standard input: %s", strerror(error));
	streams->input.error = 0;
	streams->has_loss = true;
}

/*
 * Removes carriage returns before newlines. The command's terminal has added them, and ours adds
 * them again.
 */
static size_t drop_returns(const uint8_t *bytes, size_t length, uint8_t *lines)
{
	size_t kept = 0;
	for (size_t i = 0; i < length; i += 1)
		if (bytes[i] != '\r' || i + 1 == length || bytes[i + 1] != '\n')
			lines[kept++] = bytes[i];
	return kept;
}

static bool has_returns_added(const struct streams *streams, uint8_t stream)
{
	return streams->terminal->adds_returns &&
	       (stream == STDIN_FILENO || standard_has(streams->standard->terminals, stream));
}

bool streams_data(struct streams *streams, struct link *link, uint8_t stream, const uint8_t *bytes,
                  size_t length)
{
	static uint8_t lines[DATA_BYTES_MAX];
	if (!streams->is_open || stream >= STREAM_COUNT || !is_output(streams, stream))
		return true;
	if (!streams->is_output_open[stream])
		open_output(streams, stream);
	if (has_returns_added(streams, stream)) {
		size_t kept = drop_returns(bytes, length, lines);
		if (kept < length)
			link_send_credit(link, CLIENT_JOB, stream, length - kept);
		bytes = lines;
		length = kept;
	}
	bool is_within_window = sink_data(&streams->outputs[stream], link, bytes, length);
	report_loss(streams, stream);
	return is_within_window;
}

void streams_credit(struct streams *streams, uint8_t stream, uint32_t bytes)
{
	if (stream == STDIN_FILENO)
		streams->input.window += bytes;
}

void streams_broken(struct streams *streams, uint8_t stream)
{
	if (stream == STDIN_FILENO)
		source_close(&streams->input);
	else if (stream == KEYBOARD_STREAM)
		keyboard_close(&streams->keyboard);
}

void streams_modes(struct streams *streams, const uint8_t *modes)
{
	if (!streams->is_open)
		return;
	terminal_follow(streams->terminal, modes);
	keyboard_ask_again(&streams->keyboard);
}

void streams_resized(const struct streams *streams, struct link *link)
{
	struct winsize window;
	uint8_t payload[4];
	if (!streams->is_open || streams->terminal->descriptor < 0 ||
	    ioctl(streams->terminal->descriptor, TIOCGWINSZ, &window) < 0)
		return;
	write_u32(payload, (uint32_t)window.ws_row << 16 | window.ws_col);
	link_send(link, CLIENT_JOB, FRAME_RESIZE, payload, sizeof payload);
}

/* Without a terminal of its own, the command reads from ours as from a pipe, but never in the background. */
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
	streams->watched_input = -1;
	if (source_is_waiting(input) && !may_read(input))
		wait_ms = LOOK_AGAIN_MS;
	else if (source_is_waiting(input) && !link_is_congested(link))
		streams->watched_input = watch_add(list, input->descriptor, POLLIN);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		streams->watched_outputs[stream] = sink_watch(&streams->outputs[stream], list);
	return wait_ms;
}

void streams_handle(struct streams *streams, const struct watch_list *list, struct link *link)
{
	struct source *input = &streams->input;
	if (!streams->is_open)
		return;
	for (uint8_t stream = 0; stream < STREAM_COUNT; stream += 1) {
		if (!watch_has(list, streams->watched_outputs[stream]))
			continue;
		sink_write(&streams->outputs[stream], link);
		report_loss(streams, stream);
	}
	/* A frame from the agent may have closed the input since it was polled. */
	if (watch_has(list, streams->watched_input) && input->descriptor >= 0 && may_read(input))
		source_read(input, link);
	report_unread(streams);
	keyboard_handle(&streams->keyboard, list, link);
}

void streams_end(struct streams *streams)
{
	if (!streams->is_open)
		return;
	source_close(&streams->input);
	keyboard_close(&streams->keyboard);
}

void streams_flush(struct streams *streams, struct link *link, bool is_patient)
{
	struct watch_list list = {0};
	if (!streams->is_open)
		return;
	for (;;) {
		list.count = 0;
		streams_watch(streams, &list, link);
		if (list.count == 0 || poll(list.entries, list.count, is_patient ? -1 : STANDSTILL_MS) == 0)
			break;
		streams_handle(streams, &list, link);
		/* The agent needs no more credit. */
		buffer_free(&link->queued);
	}
	free(list.entries);
}
