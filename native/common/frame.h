/*
 * The framed protocol between client, agent and runner. src/core/wire/frame.ts specifies it, and
 * src/core/wire/command.ts specifies START, the frame that tells the runner to start a command. Numbers, limits
 * and error messages must match those files.
 */
#ifndef DSH_FRAME_H
#define DSH_FRAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <termios.h>

/* The protocol's version and limits. */
enum {
	PROTOCOL_VERSION = 12,
	/*
	 * The job number (see `struct frame`) that a client and the agent use in their frames. It is constant
	 * because their connection carries only one command.
	 */
	CLIENT_JOB = 1,
	FRAME_HEADER_BYTES = 9,
	FRAME_PAYLOAD_BYTES_MAX = 8 * 1024 * 1024,
	/* The buffer size for frame_read's explanation of an invalid frame. */
	FRAME_REASON_BYTES = 128,
	DATA_BYTES_MAX = 65536,
	/* The flow control window: how many bytes of a stream may be sent before a CREDIT is needed. */
	STREAM_WINDOW_BYTES = 1048576,
	/* The longest text in a frame, such as an error message or a node name. */
	MESSAGE_BYTES_MAX = 4096,
	/* stdin, stdout and stderr, which are streams 0 to 2. */
	STREAM_COUNT = 3,
	/* The stream for input typed at the client's terminal. */
	KEYBOARD_STREAM = 3,
	/* The streams of inherited descriptors follow. One SCM_RIGHTS message can carry them with stdio. */
	FIRST_INHERITED_STREAM = 4,
	INHERITED_MAX = 250,
	/* The payload of INPUT_OFFSET: an input_method and a file offset. */
	INPUT_OFFSET_BYTES = 9,
	/* Added to every lease, because the time from which it is counted may precede an outage by this much. */
	LEASE_SLACK_MS = 2000,
};

/* The type byte of a frame header. `frameTypes` in src/core/wire/frame.ts describes the types. */
enum frame_type {
	FRAME_HELLO = 1,
	FRAME_REQUEST = 2,
	FRAME_START = 3,
	FRAME_PLACED = 4,
	FRAME_RUN_LOCAL = 5,
	FRAME_STARTED = 6,
	FRAME_FAILED = 7,
	FRAME_EXITED = 8,
	FRAME_SIGNALED = 9,
	FRAME_LOST = 10,
	FRAME_DATA = 11,
	FRAME_EOF = 12,
	FRAME_BROKEN = 13,
	FRAME_CREDIT = 14,
	FRAME_SIGNAL = 15,
	FRAME_RESIZE = 16,
	FRAME_ABANDON = 17,
	FRAME_NOTICE = 18,
	FRAME_PING = 19,
	FRAME_PONG = 20,
	FRAME_STOPPED = 21,
	FRAME_TIMED_OUT = 22,
	FRAME_EXIT_PENDING = 23,
	FRAME_CHANGED = 24,
	/*
	 * A two-step handshake about typed input, without a payload. First the client sends KEYS to mean "input
	 * is available". The runner then responds with KEYS to mean "a process is waiting to read it", and the
	 * client sends the input as DATA on KEYBOARD_STREAM.
	 */
	FRAME_KEYS = 25,
	FRAME_CLOCK = 26,
	FRAME_MODES = 27,
	FRAME_USAGE = 28,
	FRAME_BACKGROUND = 30,
	FRAME_INPUT_OFFSET = 31,
	FRAME_ERROR = 32,
	FRAME_CONNECTION = 33,
	FRAME_HEARTBEAT = 36,
	FRAME_LOCK = 37,
	FRAME_LOCK_RESULT = 38,
	FRAME_FRAGMENT = 39,
	FRAME_CONTINUED = 40,
	FRAME_NEEDS_LOCAL = 45,
	FRAME_DESCRIPTOR_CLOSED = 46,
	FRAME_SOCKET_RULES = 50,
	FRAME_CONNECT = 51,
	FRAME_LISTEN = 52,
	FRAME_SOCKET_RESULT = 53,
	FRAME_ACCEPT = 54,
	FRAME_RESET = 55,
};

/* How a command got the regular file on the caller's stdin (runner/launch/input-file.h): INPUT_OFFSET's first byte. */
enum input_method {
	INPUT_REOPENED = 1,
	INPUT_COPIED = 2,
	INPUT_PIPED = 3,
};

/* How a command gets an inherited descriptor: the first byte of COMMAND_TAG_INHERITED. */
enum inherited_kind {
	INHERITED_DUPLICATE = 1,
	/* A device that is alike on all nodes, such as /dev/null. */
	INHERITED_DEVICE = 2,
	INHERITED_STREAM = 3,
	/* Only occupies the number. Reading, writing, locking and reopening it fail. */
	INHERITED_PLACEHOLDER = 4,
};

/* The directions of an inherited descriptor's stream, as the command sees them: the bits of the second byte. */
enum inherited_direction {
	INHERITED_INPUT = 1,
	INHERITED_OUTPUT = 2,
};

/* Sizes and limits of START's fields. */
enum {
	/* Added to a nice value so that it is not negative. */
	NICE_OFFSET = 20,
	/*
	 * The maximum number of groups in COMMAND_TAG_GROUPS. Some users belong to hundreds of groups, although NFS
	 * passes only 16 to its server.
	 */
	GROUPS_MAX = 1024,
	GROUP_BYTES = 4,
	TERMINAL_MODES_BYTES = 49,
	/*
	 * The highest signal in COMMAND_TAG_IGNORED_SIGNALS. Real-time signals are omitted, because they have no fixed
	 * meaning.
	 */
	SIGNAL_NUMBER_MAX = 31,
};

/* The reason why a command did not start: the first byte of FAILED. */
enum failure_reason {
	FAILURE_NO_NODE = 1,
	FAILURE_NO_DIRECTORY = 2,
	FAILURE_NOT_FOUND = 3,
	FAILURE_NOT_EXECUTABLE = 4,
	FAILURE_BAD_REQUEST = 5,
	FAILURE_SPAWN_FAILED = 6,
	FAILURE_INCOHERENT = 7,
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
 * `*frame_bytes` receives the full length of the frame, or FRAME_HEADER_BYTES if there is no valid header yet.
 * For an invalid frame, `reason` (FRAME_REASON_BYTES long) receives an explanation.
 */
enum frame_read_result frame_read(const uint8_t *bytes, size_t length, struct frame *frame,
                                  size_t *frame_bytes, char *reason);

/* Returns whether a valid frame concerns the stream of an inherited descriptor. */
bool is_inherited_frame(const struct frame *frame);

/* Writes a frame header of FRAME_HEADER_BYTES to `at`. */
void frame_write_header(uint8_t *at, uint32_t job, uint8_t type, size_t payload_bytes);

/* Encodes terminal modes for the MODES and START frames. Writes TERMINAL_MODES_BYTES bytes to `bytes`. */
void terminal_modes_write(const struct termios *modes, uint8_t *bytes);
/* Decodes terminal modes. Members of `modes` that are not transmitted, such as the speeds, stay unchanged. */
void terminal_modes_read(const uint8_t *bytes, struct termios *modes);

#endif
