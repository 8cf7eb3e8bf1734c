/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_FRAMES_GENERATED_H
#define DSH_FRAMES_GENERATED_H

#include "bytes.h"

/* The files in src/core/wire describe these definitions. */

enum {
	PROTOCOL_VERSION = 19,
	CANCEL_SIGNAL = 16,
	CLIENT_JOB = 1,
	DEFAULT_GRACE_MS = 60000,
	FRAME_HEADER_BYTES = 9,
	FRAME_PAYLOAD_BYTES_MAX = 8388608,
	DATA_BYTES_MAX = 262144,
	MESSAGE_BYTES_MAX = 4096,
	TERMINAL_MODES_BYTES = 49,
	STREAM_WINDOW_BYTES = 1048576,
	FIRST_INHERITED_STREAM = 4,
	STREAM_MAX = 253,
	SPOOL_BYTES_MAX = 268435456,
	HEARTBEAT_MS = 1000,
	LEASE_SLACK_MS = 2000,
	SHORT_LEASE_MS = 15000,
	NICE_OFFSET = 20,
	REPORT_PATH_BYTES_MAX = 4000,
	REPORT_KIND_COUNT = 6,
	FAILURE_REASON_MAX = 8,
};

enum {
	LEASE_GRACE_DIVISOR = 8,
	LEASE_GRACE_MS_MIN = 1000,
	LEASE_GRACE_MS_MAX = 60000,
};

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
	FRAME_LIST_WARM = 41,
	FRAME_WARM = 42,
	FRAME_NEEDS_LOCAL = 45,
	FRAME_DESCRIPTOR_CLOSED = 46,
	FRAME_LOCAL_REASON = 47,
	FRAME_JOB_REPORT = 48,
	FRAME_JOB_RESPONSE = 49,
	FRAME_SOCKET_RULES = 50,
	FRAME_CONNECT = 51,
	FRAME_LISTEN = 52,
	FRAME_SOCKET_RESULT = 53,
	FRAME_ACCEPT = 54,
	FRAME_RESET = 55,
	FRAME_STOPPING = 56,
	FRAME_LISTENER = 57,
	FRAME_WRITE_BARRIER = 58,
	FRAME_SPOOL_REPORT = 59,
	FRAME_SUMMARY = 60,
	FRAME_VARIABLE = 61,
	FRAME_DELAYED_NOTICE = 62,
};

enum failure_reason {
	FAILURE_NO_NODE = 1,
	FAILURE_NO_DIRECTORY = 2,
	FAILURE_NOT_FOUND = 3,
	FAILURE_NOT_EXECUTABLE = 4,
	FAILURE_BAD_REQUEST = 5,
	FAILURE_SPAWN_FAILED = 6,
	FAILURE_INCOHERENT = 7,
	FAILURE_UNFORWARDABLE = 8,
};

enum endpoint_flag {
	ENDPOINT_IPV4 = 1,
	ENDPOINT_IPV6 = 2,
	ENDPOINT_UNIX = 4,
	ENDPOINT_EPHEMERAL = 8,
	ENDPOINT_NOT_STREAM = 16,
};

enum report_kind {
	REPORT_ABSENT = 0,
	REPORT_FILE = 1,
	REPORT_DIRECTORY = 2,
	REPORT_SUBTREE_CHANGED = 3,
	REPORT_UNKNOWN = 4,
	REPORT_NEWEST_CTIME = 5,
};

struct report_header { uint8_t kind; uint64_t bytes; uint64_t mtime_ns; uint64_t ctime_ns; uint16_t path_length; };
enum { REPORT_HEADER_BYTES = 27 };
static inline struct report_header decode_report_header(const uint8_t *at) { return (struct report_header){at[0], read_u64(at + 1), read_u64(at + 9), read_u64(at + 17), read_u16(at + 25)}; }
static inline void encode_report_header(uint8_t *at, struct report_header value) { at[0] = value.kind; write_u64(at + 1, value.bytes); write_u64(at + 9, value.mtime_ns); write_u64(at + 17, value.ctime_ns); write_u16(at + 25, value.path_length); }

/* The integers at the start of each payload. */

struct hello_frame { uint32_t version; uint32_t capabilities; };
enum { HELLO_FRAME_BYTES = 8 };
static inline struct hello_frame decode_hello_frame(const uint8_t *at) { return (struct hello_frame){read_u32(at + 0), read_u32(at + 4)}; }
static inline void encode_hello_frame(uint8_t *at, struct hello_frame value) { write_u32(at + 0, value.version); write_u32(at + 4, value.capabilities); }

struct started_frame { uint32_t pid; };
enum { STARTED_FRAME_BYTES = 4 };
static inline struct started_frame decode_started_frame(const uint8_t *at) { return (struct started_frame){read_u32(at + 0)}; }
static inline void encode_started_frame(uint8_t *at, struct started_frame value) { write_u32(at + 0, value.pid); }

struct lost_frame { uint32_t pid; };
enum { LOST_FRAME_BYTES = 4 };
static inline struct lost_frame decode_lost_frame(const uint8_t *at) { return (struct lost_frame){read_u32(at + 0)}; }
static inline void encode_lost_frame(uint8_t *at, struct lost_frame value) { write_u32(at + 0, value.pid); }

struct credit_frame { uint8_t stream; uint32_t bytes; };
enum { CREDIT_FRAME_BYTES = 5 };
static inline struct credit_frame decode_credit_frame(const uint8_t *at) { return (struct credit_frame){at[0], read_u32(at + 1)}; }
static inline void encode_credit_frame(uint8_t *at, struct credit_frame value) { at[0] = value.stream; write_u32(at + 1, value.bytes); }

struct signal_frame { uint8_t signal; uint8_t is_for_group; };
enum { SIGNAL_FRAME_BYTES = 2 };
static inline struct signal_frame decode_signal_frame(const uint8_t *at) { return (struct signal_frame){at[0], at[1]}; }
static inline void encode_signal_frame(uint8_t *at, struct signal_frame value) { at[0] = value.signal; at[1] = value.is_for_group; }

struct resize_frame { uint16_t rows; uint16_t columns; };
enum { RESIZE_FRAME_BYTES = 4 };
static inline struct resize_frame decode_resize_frame(const uint8_t *at) { return (struct resize_frame){read_u16(at + 0), read_u16(at + 2)}; }
static inline void encode_resize_frame(uint8_t *at, struct resize_frame value) { write_u16(at + 0, value.rows); write_u16(at + 2, value.columns); }

struct clock_frame { uint64_t time_ms; };
enum { CLOCK_FRAME_BYTES = 8 };
static inline struct clock_frame decode_clock_frame(const uint8_t *at) { return (struct clock_frame){read_u64(at + 0)}; }
static inline void encode_clock_frame(uint8_t *at, struct clock_frame value) { write_u64(at + 0, value.time_ms); }

struct usage_frame { uint64_t cpu_ms; uint64_t peak_memory_bytes; };
enum { USAGE_FRAME_BYTES = 16 };
static inline struct usage_frame decode_usage_frame(const uint8_t *at) { return (struct usage_frame){read_u64(at + 0), read_u64(at + 8)}; }
static inline void encode_usage_frame(uint8_t *at, struct usage_frame value) { write_u64(at + 0, value.cpu_ms); write_u64(at + 8, value.peak_memory_bytes); }

struct input_offset_frame { uint8_t method; uint64_t offset; };
enum { INPUT_OFFSET_FRAME_BYTES = 9 };
static inline struct input_offset_frame decode_input_offset_frame(const uint8_t *at) { return (struct input_offset_frame){at[0], read_u64(at + 1)}; }
static inline void encode_input_offset_frame(uint8_t *at, struct input_offset_frame value) { at[0] = value.method; write_u64(at + 1, value.offset); }

struct heartbeat_frame { uint64_t lease_ms; uint64_t idle_lease_ms; };
enum { HEARTBEAT_FRAME_BYTES = 16 };
static inline struct heartbeat_frame decode_heartbeat_frame(const uint8_t *at) { return (struct heartbeat_frame){read_u64(at + 0), read_u64(at + 8)}; }
static inline void encode_heartbeat_frame(uint8_t *at, struct heartbeat_frame value) { write_u64(at + 0, value.lease_ms); write_u64(at + 8, value.idle_lease_ms); }

struct connect_frame { uint32_t command_id; uint8_t flags; uint16_t port; uint32_t inode; };
enum { CONNECT_FRAME_BYTES = 11 };
static inline struct connect_frame decode_connect_frame(const uint8_t *at) { return (struct connect_frame){read_u32(at + 0), at[4], read_u16(at + 5), read_u32(at + 7)}; }
static inline void encode_connect_frame(uint8_t *at, struct connect_frame value) { write_u32(at + 0, value.command_id); at[4] = value.flags; write_u16(at + 5, value.port); write_u32(at + 7, value.inode); }

struct listen_frame { uint32_t command_id; uint8_t flags; uint16_t port; uint32_t inode; };
enum { LISTEN_FRAME_BYTES = 11 };
static inline struct listen_frame decode_listen_frame(const uint8_t *at) { return (struct listen_frame){read_u32(at + 0), at[4], read_u16(at + 5), read_u32(at + 7)}; }
static inline void encode_listen_frame(uint8_t *at, struct listen_frame value) { write_u32(at + 0, value.command_id); at[4] = value.flags; write_u16(at + 5, value.port); write_u32(at + 7, value.inode); }

struct socket_result_frame { uint16_t error; };
enum { SOCKET_RESULT_FRAME_BYTES = 2 };
static inline struct socket_result_frame decode_socket_result_frame(const uint8_t *at) { return (struct socket_result_frame){read_u16(at + 0)}; }
static inline void encode_socket_result_frame(uint8_t *at, struct socket_result_frame value) { write_u16(at + 0, value.error); }

struct accept_frame { uint32_t listener_id; };
enum { ACCEPT_FRAME_BYTES = 4 };
static inline struct accept_frame decode_accept_frame(const uint8_t *at) { return (struct accept_frame){read_u32(at + 0)}; }
static inline void encode_accept_frame(uint8_t *at, struct accept_frame value) { write_u32(at + 0, value.listener_id); }

struct write_barrier_frame { uint32_t command_id; uint64_t sequence; };
enum { WRITE_BARRIER_FRAME_BYTES = 12 };
static inline struct write_barrier_frame decode_write_barrier_frame(const uint8_t *at) { return (struct write_barrier_frame){read_u32(at + 0), read_u64(at + 4)}; }
static inline void encode_write_barrier_frame(uint8_t *at, struct write_barrier_frame value) { write_u32(at + 0, value.command_id); write_u64(at + 4, value.sequence); }

struct spool_report_frame { uint64_t blocked_ms; uint8_t has_lost_output; };
enum { SPOOL_REPORT_FRAME_BYTES = 9 };
static inline struct spool_report_frame decode_spool_report_frame(const uint8_t *at) { return (struct spool_report_frame){read_u64(at + 0), at[8]}; }
static inline void encode_spool_report_frame(uint8_t *at, struct spool_report_frame value) { write_u64(at + 0, value.blocked_ms); at[8] = value.has_lost_output; }

struct delayed_notice_frame { uint32_t delay_ms; };
enum { DELAYED_NOTICE_FRAME_BYTES = 4 };
static inline struct delayed_notice_frame decode_delayed_notice_frame(const uint8_t *at) { return (struct delayed_notice_frame){read_u32(at + 0)}; }
static inline void encode_delayed_notice_frame(uint8_t *at, struct delayed_notice_frame value) { write_u32(at + 0, value.delay_ms); }

#define FRAME_PAYLOAD_RULES \
	[FRAME_HELLO] = {"hello", 8, 8, false}, \
	[FRAME_REQUEST] = {"request", 0, 8388608, false}, \
	[FRAME_START] = {"start", 0, 8388608, false}, \
	[FRAME_PLACED] = {"placed", 0, 4096, false}, \
	[FRAME_RUN_LOCAL] = {"run-local", 0, 4096, false}, \
	[FRAME_STARTED] = {"started", 4, 4, false}, \
	[FRAME_FAILED] = {"failed", 1, 4097, false}, \
	[FRAME_EXITED] = {"exited", 1, 1, false}, \
	[FRAME_SIGNALED] = {"signaled", 1, 1, false}, \
	[FRAME_LOST] = {"lost", 4, 4100, false}, \
	[FRAME_DATA] = {"data", 1, 262145, true}, \
	[FRAME_EOF] = {"eof", 1, 1, true}, \
	[FRAME_BROKEN] = {"broken", 1, 1, true}, \
	[FRAME_CREDIT] = {"credit", 5, 5, true}, \
	[FRAME_SIGNAL] = {"signal", 2, 2, false}, \
	[FRAME_RESIZE] = {"resize", 4, 4, false}, \
	[FRAME_ABANDON] = {"abandon", 0, 0, false}, \
	[FRAME_NOTICE] = {"notice", 0, 4096, false}, \
	[FRAME_PING] = {"ping", 0, 0, false}, \
	[FRAME_PONG] = {"pong", 0, 0, false}, \
	[FRAME_STOPPED] = {"stopped", 1, 1, false}, \
	[FRAME_TIMED_OUT] = {"timed-out", 0, 0, false}, \
	[FRAME_EXIT_PENDING] = {"exit-pending", 1, 2, false}, \
	[FRAME_CHANGED] = {"changed", 0, 8388608, false}, \
	[FRAME_KEYS] = {"keys", 0, 0, false}, \
	[FRAME_CLOCK] = {"clock", 8, 8, false}, \
	[FRAME_MODES] = {"modes", 49, 49, false}, \
	[FRAME_USAGE] = {"usage", 16, 16, false}, \
	[FRAME_BACKGROUND] = {"background", 0, 0, false}, \
	[FRAME_INPUT_OFFSET] = {"input-offset", 9, 9, false}, \
	[FRAME_ERROR] = {"error", 0, 4096, false}, \
	[FRAME_CONNECTION] = {"connection", 1, 1, false}, \
	[FRAME_HEARTBEAT] = {"heartbeat", 16, 16, false}, \
	[FRAME_LOCK] = {"lock", 0, 4096, false}, \
	[FRAME_LOCK_RESULT] = {"lock-result", 1, 1, false}, \
	[FRAME_FRAGMENT] = {"fragment", 1, 262145, true}, \
	[FRAME_CONTINUED] = {"continued", 0, 0, false}, \
	[FRAME_LIST_WARM] = {"list-warm", 0, 0, false}, \
	[FRAME_WARM] = {"warm", 0, 4096, false}, \
	[FRAME_NEEDS_LOCAL] = {"needs-local", 0, 0, false}, \
	[FRAME_DESCRIPTOR_CLOSED] = {"descriptor-closed", 1, 1, true}, \
	[FRAME_LOCAL_REASON] = {"local-reason", 0, 4096, false}, \
	[FRAME_JOB_REPORT] = {"job-report", 0, 8388608, false}, \
	[FRAME_JOB_RESPONSE] = {"job-response", 0, 8388608, false}, \
	[FRAME_SOCKET_RULES] = {"socket-rules", 0, 8388608, false}, \
	[FRAME_CONNECT] = {"connect", 11, 4107, false}, \
	[FRAME_LISTEN] = {"listen", 11, 4107, false}, \
	[FRAME_SOCKET_RESULT] = {"socket-result", 2, 2, false}, \
	[FRAME_ACCEPT] = {"accept", 4, 4, false}, \
	[FRAME_RESET] = {"reset", 0, 0, false}, \
	[FRAME_STOPPING] = {"stopping", 0, 0, false}, \
	[FRAME_LISTENER] = {"listener", 0, 0, false}, \
	[FRAME_WRITE_BARRIER] = {"write-barrier", 12, 12, false}, \
	[FRAME_SPOOL_REPORT] = {"spool-report", 9, 9, false}, \
	[FRAME_SUMMARY] = {"summary", 0, 4096, false}, \
	[FRAME_VARIABLE] = {"variable", 0, 4096, false}, \
	[FRAME_DELAYED_NOTICE] = {"delayed-notice", 4, 4100, false},

#endif
