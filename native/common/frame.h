/*
 * The frames between client, agent and runner. The specification is src/core/wire/frame.ts, and for START
 * src/core/wire/command.ts. Numbers, bounds and error texts are the same here.
 */
#ifndef DSH_FRAME_H
#define DSH_FRAME_H

#include <stddef.h>
#include <stdint.h>
#include <termios.h>

enum {
	PROTOCOL_VERSION = 2,
	/* A client's connection with its agent carries one command, under this number. */
	CLIENT_JOB = 1,
	FRAME_HEADER_BYTES = 9,
	FRAME_PAYLOAD_BYTES_MAX = 8 * 1024 * 1024,
	FRAME_REASON_BYTES = 128,
	DATA_BYTES_MAX = 65536,
	STREAM_WINDOW_BYTES = 1048576,
	MESSAGE_BYTES_MAX = 4096,
	STREAM_COUNT = 3,
	/* What is typed at the client's terminal. */
	KEYBOARD_STREAM = 3,
	HEARTBEAT_MS = 5000,
	HEARTBEATS_MISSED_MAX = 2,
};

enum frame_type {
	FRAME_HELLO = 1,
	FRAME_REQUEST = 2,
	FRAME_START = 3,
	FRAME_PLACED = 4,
	FRAME_RUN_HERE = 5,
	FRAME_STARTED = 6,
	FRAME_FAILED = 7,
	FRAME_EXITED = 8,
	FRAME_SIGNALLED = 9,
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
	FRAME_ENDING = 23,
	FRAME_CHANGED = 24,
	/* To the runner: something was typed. To the client: a process waits for that. */
	FRAME_KEYS = 25,
	FRAME_CLOCK = 26,
	FRAME_MODES = 27,
	FRAME_USAGE = 28,
	FRAME_ACCEPTED = 29,
	FRAME_BACKGROUND = 30,
};

/* The fields of START, which describe a command. */
enum command_tag {
	TAG_ARGUMENT = 1,
	TAG_VARIABLE = 2,
	TAG_DIRECTORY = 3,
	TAG_UMASK = 4,
	TAG_NICE = 5,
	TAG_LIMIT = 6,
	TAG_TERMINALS = 7,
	TAG_CLOSED = 8,
	TAG_WINDOW = 9,
	TAG_MODES = 10,
	TAG_TIMEOUT_MS = 11,
	TAG_KEEP_OUTPUT = 12,
	TAG_DEV_NULL = 13,
	TAG_IGNORED_SIGNALS = 14,
	TAG_COHERENCE_MS = 15,
	TAG_KNOWN_FILE = 16,
	TAG_DIRECTORY_INODE = 17,
	TAG_PROOF = 19,
	TAG_COHERENCE_ON_NETWORK_MS = 20,
	TAG_VIEW = 21,
	TAG_GPU = 22,
	TAG_OWN_VARIABLE = 23,
	TAG_MEMORY_LIMIT = 25,
	TAG_SEARCH = 26,
	TAG_GROUPS = 27,
	TAG_ONE_OUTPUT = 28,
	TAG_GUEST_NICE = 29,
	TAG_COUNT,
};

enum {
	NICE_ORIGIN = 20,
	LIMIT_BYTES = 18,
	WINDOW_BYTES = 8,
	/* Some users have hundreds of groups, and NFS knows 16 of them. */
	GROUPS_MAX = 1024,
	GROUP_BYTES = 4,
	TERMINAL_MODES_BYTES = 49,
	/* The standard signals only: real-time signals have no fixed meaning. */
	SIGNALS_MAX = 31,
};

/* Why a command did not start. */
enum failure_reason {
	FAILURE_NO_NODE = 1,
	FAILURE_NO_DIRECTORY = 2,
	FAILURE_NOT_FOUND = 3,
	FAILURE_NOT_EXECUTABLE = 4,
	FAILURE_BAD_REQUEST = 5,
	FAILURE_SPAWN_FAILED = 6,
	FAILURE_INCOHERENT = 7,
};

struct failure {
	enum failure_reason reason;
	size_t length;
	char message[MESSAGE_BYTES_MAX];
};

/* A message that is too long is cut. */
__attribute__((format(printf, 3, 4))) void failure_set(struct failure *failure, enum failure_reason reason,
                                                       const char *format, ...);

/* Bits of HELLO's capabilities. */
enum capability {
	/* Set by an agent that sends PING every HEARTBEAT_MS while commands run. */
	CAPABLE_OF_HEARTBEATS = 32,
};

struct frame {
	uint32_t job;
	uint8_t type;
	const uint8_t *payload;
	size_t length;
};

enum frame_state {
	FRAME_WHOLE,
	FRAME_PARTIAL,
	FRAME_INVALID,
};

/*
 * Reads the frame at the start of `bytes`.
 *
 * A whole frame is checked: its payload has the right size for its type, and a valid stream number
 * if it needs one. The payload stays in `bytes`. A frame of an unknown type is not checked.
 *
 * For a partial frame, `*wanted` is its full length, as far as that is known yet. For an invalid
 * one, `reason` (FRAME_REASON_BYTES) says what is wrong.
 */
enum frame_state frame_read(const uint8_t *bytes, size_t length, struct frame *frame, size_t *wanted,
                            char *reason);

/* Writes FRAME_HEADER_BYTES. */
void frame_write_header(uint8_t *at, uint32_t job, uint8_t type, size_t payload_bytes);

/* The modes of a terminal, as MODES and START carry them: TERMINAL_MODES_BYTES. */
void terminal_modes_write(const struct termios *modes, uint8_t *bytes);
/* Leaves what does not travel, such as the speeds, as it is in `modes`. */
void terminal_modes_read(const uint8_t *bytes, struct termios *modes);

#endif
