/* Validates and decodes frames, and encodes frame headers and terminal modes. */
#include "frame.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>

#include "bytes.h"

/* The valid payloads of one frame type: their size range, and whether they begin with a stream number. */
struct payload_rule {
	const char *name;
	size_t bytes_min;
	size_t bytes_max;
	bool has_stream;
};

static const struct payload_rule rules[] = {FRAME_PAYLOAD_RULES};

static bool is_known_type(uint8_t type)
{
	return type < sizeof rules / sizeof rules[0] && rules[type].name != NULL;
}

static bool is_well_formed(const struct frame *frame)
{
	const struct payload_rule *rule = &rules[frame->type];
	if (frame->length < rule->bytes_min || frame->length > rule->bytes_max)
		return false;
	if (frame->type == FRAME_FAILED)
		return frame->payload[0] >= FAILURE_NO_NODE && frame->payload[0] <= FAILURE_REASON_MAX;
	return !rule->has_stream || frame->payload[0] <= STREAM_MAX;
}

enum frame_read_result frame_read(const uint8_t *bytes, size_t length, struct frame *frame)
{
	if (length < FRAME_HEADER_BYTES)
		return FRAME_PARTIAL;
	uint32_t payload_bytes = read_u32(bytes);
	if (payload_bytes > FRAME_PAYLOAD_BYTES_MAX) {
		snprintf(frame->error, sizeof frame->error, "frame of %u bytes; at most %d are allowed",
		         payload_bytes, FRAME_PAYLOAD_BYTES_MAX);
		return FRAME_INVALID;
	}
	if (length < FRAME_HEADER_BYTES + payload_bytes)
		return FRAME_PARTIAL;
	*frame = (struct frame){
		.job = read_u32(bytes + 4),
		.type = bytes[8],
		.payload = bytes + FRAME_HEADER_BYTES,
		.length = payload_bytes,
	};
	if (!is_known_type(frame->type) || is_well_formed(frame))
		return FRAME_COMPLETE;
	snprintf(frame->error, sizeof frame->error, "malformed %s frame of %u bytes", rules[frame->type].name,
	         payload_bytes);
	return FRAME_INVALID;
}

bool is_inherited_frame(const struct frame *frame)
{
	return is_known_type(frame->type) && rules[frame->type].has_stream &&
	       frame->payload[0] >= FIRST_INHERITED_STREAM;
}

void frame_write_header(uint8_t *at, uint32_t job, uint8_t type, size_t payload_bytes)
{
	write_u32(at, (uint32_t)payload_bytes);
	write_u32(at + 4, job);
	at[8] = type;
}

void failure_set(struct failure *failure, enum failure_reason reason, const char *format, ...)
{
	va_list values;
	va_start(values, format);
	vsnprintf(failure->message, sizeof failure->message, format, values);
	va_end(values);
	failure->reason = reason;
}

/* The layout of terminal modes: four 32-bit flag words, the line discipline and the control characters. */
enum {
	LINE_DISCIPLINE_OFFSET = 16,
	CONTROLS_OFFSET = 17,
	CONTROLS_COUNT = TERMINAL_MODES_BYTES - CONTROLS_OFFSET,
};

void terminal_modes_write(const struct termios *modes, uint8_t *bytes)
{
	write_u32(bytes, modes->c_iflag);
	write_u32(bytes + 4, modes->c_oflag);
	write_u32(bytes + 8, modes->c_cflag);
	write_u32(bytes + 12, modes->c_lflag);
	bytes[LINE_DISCIPLINE_OFFSET] = modes->c_line;
	for (int i = 0; i < CONTROLS_COUNT; i += 1)
		bytes[CONTROLS_OFFSET + i] = i < NCCS ? modes->c_cc[i] : 0;
}

void terminal_modes_read(const uint8_t *bytes, struct termios *modes)
{
	modes->c_iflag = read_u32(bytes);
	modes->c_oflag = read_u32(bytes + 4);
	modes->c_cflag = read_u32(bytes + 8);
	modes->c_lflag = read_u32(bytes + 12);
	modes->c_line = bytes[LINE_DISCIPLINE_OFFSET];
	for (int i = 0; i < CONTROLS_COUNT && i < NCCS; i += 1)
		modes->c_cc[i] = bytes[CONTROLS_OFFSET + i];
}
