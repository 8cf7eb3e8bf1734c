/*
 * The framed protocol between client, agent and runner. src/core/wire/frame.ts specifies it, and
 * src/core/wire/command.ts specifies START, the frame that tells the runner to start a command.
 */
#ifndef DSH_FRAME_H
#define DSH_FRAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <termios.h>

#include "frames.generated.h"

enum {
	/* The number of standard streams: stdin, stdout and stderr, which are streams 0 to 2. */
	STREAM_COUNT = 3,
	/* The stream for input typed at the client's terminal. */
	KEYBOARD_STREAM = 3,
	/* The most inherited descriptors. One SCM_RIGHTS message can carry them with stdio. */
	INHERITED_MAX = STREAM_MAX + 1 - FIRST_INHERITED_STREAM,
};

/* How a command got the regular file on the caller's stdin (runner/launch/input-file.h): INPUT_OFFSET's first byte. */
enum input_method {
	INPUT_REOPENED = 1,
	INPUT_COPIED = 2,
	INPUT_PIPED = 3,
};

/* How a command gets an inherited descriptor: `kind` in struct inherited. */
enum inherited_kind {
	INHERITED_DUPLICATE = 1,
	/* A device that is alike on all nodes, such as /dev/null. */
	INHERITED_DEVICE = 2,
	INHERITED_STREAM = 3,
	/* A descriptor that only occupies the number. Reading, writing, locking and reopening it fail. */
	INHERITED_PLACEHOLDER = 4,
};

/* The directions of an inherited descriptor's stream, as the command sees them: the bits of `directions`. */
enum inherited_direction {
	INHERITED_INPUT = 1,
	INHERITED_OUTPUT = 2,
};

/* Limits of START's fields. */
enum {
	/*
	 * The maximum number of groups in COMMAND_TAG_GROUPS. Some users belong to hundreds of groups, although NFS
	 * passes only 16 to its server.
	 */
	GROUPS_MAX = 1024,
	/*
	 * The highest signal in COMMAND_TAG_IGNORED_SIGNALS. Real-time signals are omitted, because they have no fixed
	 * meaning.
	 */
	SIGNAL_NUMBER_MAX = 31,
};

/* A failure to start a command, with a message for the user. */
struct failure {
	enum failure_reason reason;
	char message[MESSAGE_BYTES_MAX];
};

/* Fills in `failure`. A message that is too long is truncated. */
__attribute__((format(printf, 3, 4))) void failure_set(struct failure *failure, enum failure_reason reason,
                                                       const char *format, ...);

/* A decoded frame. It does not own `payload`. */
struct frame {
	/* The job number, which tells apart the commands that share a connection. */
	uint32_t job;
	uint8_t type;
	const uint8_t *payload;
	size_t length;
	/* What is wrong with the frame, after FRAME_INVALID. */
	char error[64];
};

/* The result of frame_read. */
enum frame_read_result {
	FRAME_COMPLETE,
	FRAME_PARTIAL,
	FRAME_INVALID,
};

/*
 * Decodes the frame at the start of `bytes`.
 *
 * A complete frame is validated: its payload must have the right size for its type, and a valid stream number
 * if the type has one. A frame of an unknown type is not validated. `frame->payload` points into `bytes`.
 *
 * For an invalid frame, `frame->error` receives an explanation.
 */
enum frame_read_result frame_read(const uint8_t *bytes, size_t length, struct frame *frame);

/* Returns whether a valid frame concerns the stream of an inherited descriptor. */
bool is_inherited_frame(const struct frame *frame);

/* Writes a frame header of FRAME_HEADER_BYTES to `at`. */
void frame_write_header(uint8_t *at, uint32_t job, uint8_t type, size_t payload_bytes);

/* Encodes terminal modes for the MODES and START frames. Writes TERMINAL_MODES_BYTES bytes to `bytes`. */
void terminal_modes_write(const struct termios *modes, uint8_t *bytes);
/* Decodes terminal modes. Members of `modes` that are not transmitted, such as the speeds, stay unchanged. */
void terminal_modes_read(const uint8_t *bytes, struct termios *modes);

#endif
