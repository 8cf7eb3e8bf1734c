/* The fuzz target for the frame decoder, and for the decoders of the payloads that the C programs read. */
#include <stdlib.h>
#include <string.h>

#include "command/command.h"
#include "diagnostic.h"
#include "file-report.h"
#include "fuzz.h"
#include "link.h"
#include "memory.h"

static void touch_strings(char *const *strings)
{
	for (; *strings != NULL; strings += 1)
		touch(*strings, strlen(*strings));
}

static void decode_command(const uint8_t *bytes, size_t length)
{
	struct command command;
	if (command_decode(bytes, length, &command) != NULL) {
		command_free(&command);
		return;
	}
	touch_strings(command.arguments);
	touch_strings(command.environment);
	touch(command.input_copy.bytes, command.input_copy.length);
	for (size_t i = 0; i < command.argument_file_count; i += 1)
		touch(command.argument_files[i].bytes, command.argument_files[i].length + 1);
	command_free(&command);
}

static void decode_reports(const uint8_t *bytes, size_t length)
{
	struct file_report report;
	char description[REPORT_DESCRIPTION_BYTES];
	for (size_t at = 0, used; (used = read_report(bytes + at, length - at, &report)) > 0; at += used) {
		touch(report.path, report.path_length);
		describe_report(&report, description);
	}
}

static void decode_payload(const struct frame *frame)
{
	/* Use a copy, because the sanitizer would not notice a read that runs into the next frame. */
	uint8_t *payload = memcpy(allocate(frame->length, 1), frame->payload, frame->length);
	if (frame->type == FRAME_START)
		decode_command(payload, frame->length);
	else if (frame->type == FRAME_CHANGED)
		decode_reports(payload, frame->length);
	else if (frame->type == FRAME_MODES)
		terminal_modes_read(payload, &(struct termios){0});
	free(payload);
}

/* Returns the number of frames that a link decodes if the bytes arrive in chunks of the given size. */
static size_t count_frames_in_chunks(const uint8_t *bytes, size_t length, size_t chunk_bytes)
{
	struct link link = {0};
	struct frame frame;
	size_t count = 0;
	for (size_t at = 0; at < length; at += chunk_bytes) {
		buffer_append(&link.received, bytes + at,
		              length - at < chunk_bytes ? length - at : chunk_bytes);
		for (; link_peek_frame(&link, &frame) == FRAME_COMPLETE; count += 1)
			link_consume_frame(&link, &frame);
	}
	buffer_free(&link.received);
	return count;
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
	struct frame frame;
	size_t count = 0;
	for (size_t at = 0; frame_read(bytes + at, length - at, &frame) == FRAME_COMPLETE;
	     at += FRAME_HEADER_BYTES + frame.length, count += 1)
		decode_payload(&frame);
	if (count_frames_in_chunks(bytes, length, 1 + length % 31) != count)
		abort();
	/* A mutation rarely keeps a frame's length field right, so also try the input as a bare payload. */
	decode_command(bytes, length);
	decode_reports(bytes, length);
	return 0;
}
