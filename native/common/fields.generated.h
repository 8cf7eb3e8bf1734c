/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_FIELDS_GENERATED_H
#define DSH_FIELDS_GENERATED_H

#include <stdbool.h>

#include "bytes.h"
#include "fields.h"

enum {
	FIELD_HEADER_BYTES = 6,
	FIELD_NUMBER_BYTES = 8,
};

/* The fields of `commandFields` in src/core/wire, where they are described. */

struct resource_limit { uint8_t resource; uint8_t reserved; uint64_t soft; uint64_t hard; };
enum { RESOURCE_LIMIT_BYTES = 18 };
static inline struct resource_limit decode_resource_limit(const uint8_t *at) { return (struct resource_limit){at[0], at[1], read_u64(at + 2), read_u64(at + 10)}; }
static inline void encode_resource_limit(uint8_t *at, struct resource_limit value) { at[0] = value.resource; at[1] = value.reserved; write_u64(at + 2, value.soft); write_u64(at + 10, value.hard); }

struct window_size { uint16_t rows; uint16_t columns; uint16_t width_pixels; uint16_t height_pixels; };
enum { WINDOW_SIZE_BYTES = 8 };
static inline struct window_size decode_window_size(const uint8_t *at) { return (struct window_size){read_u16(at + 0), read_u16(at + 2), read_u16(at + 4), read_u16(at + 6)}; }
static inline void encode_window_size(uint8_t *at, struct window_size value) { write_u16(at + 0, value.rows); write_u16(at + 2, value.columns); write_u16(at + 4, value.width_pixels); write_u16(at + 6, value.height_pixels); }

struct input_file_status { uint64_t offset; uint64_t inode; uint64_t mtime_seconds; uint32_t mtime_nanoseconds; uint16_t mode; uint16_t flags; };
enum { INPUT_FILE_STATUS_BYTES = 32 };
static inline struct input_file_status decode_input_file_status(const uint8_t *at) { return (struct input_file_status){read_u64(at + 0), read_u64(at + 8), read_u64(at + 16), read_u32(at + 24), read_u16(at + 28), read_u16(at + 30)}; }
static inline void encode_input_file_status(uint8_t *at, struct input_file_status value) { write_u64(at + 0, value.offset); write_u64(at + 8, value.inode); write_u64(at + 16, value.mtime_seconds); write_u32(at + 24, value.mtime_nanoseconds); write_u16(at + 28, value.mode); write_u16(at + 30, value.flags); }

struct inherited { uint8_t kind; uint8_t directions; uint32_t number; uint32_t origin; uint8_t access_mode; };
enum { INHERITED_BYTES = 11 };
static inline struct inherited decode_inherited(const uint8_t *at) { return (struct inherited){at[0], at[1], read_u32(at + 2), read_u32(at + 6), at[10]}; }
static inline void encode_inherited(uint8_t *at, struct inherited value) { at[0] = value.kind; at[1] = value.directions; write_u32(at + 2, value.number); write_u32(at + 6, value.origin); at[10] = value.access_mode; }

enum command_tag {
	COMMAND_TAG_ARGUMENTS = 1,
	COMMAND_TAG_ENVIRONMENT = 2,
	COMMAND_TAG_DIRECTORY = 3,
	COMMAND_TAG_UMASK = 4,
	COMMAND_TAG_NICE = 5,
	COMMAND_TAG_LIMITS = 6,
	COMMAND_TAG_TERMINALS = 7,
	COMMAND_TAG_CLOSED = 8,
	COMMAND_TAG_WINDOW = 9,
	COMMAND_TAG_MODES = 10,
	COMMAND_TAG_TIMEOUT_MS = 11,
	COMMAND_TAG_WAITS_FOR_EOF = 12,
	COMMAND_TAG_NULL_DEVICES = 13,
	COMMAND_TAG_IGNORED_SIGNALS = 14,
	COMMAND_TAG_COHERENCE_MS = 15,
	COMMAND_TAG_ARGUMENT_FILES = 16,
	COMMAND_TAG_DIRECTORY_INODE = 17,
	COMMAND_TAG_MOUNT_GENERATION = 19,
	COMMAND_TAG_COHERENCE_ON_NETWORK_MS = 20,
	COMMAND_TAG_NAMESPACE_PID = 21,
	COMMAND_TAG_GPUS = 22,
	COMMAND_TAG_ENVIRONMENT_OVERRIDES = 23,
	COMMAND_TAG_MEMORY_LIMIT = 25,
	COMMAND_TAG_IS_DIRECTORY_CHECK = 26,
	COMMAND_TAG_HAS_MERGED_OUTPUT = 28,
	COMMAND_TAG_MIN_NICE = 29,
	COMMAND_TAG_INPUT_FILE = 30,
	COMMAND_TAG_INPUT_PATH = 31,
	COMMAND_TAG_INPUT_COPY = 32,
	COMMAND_TAG_COMMAND_ID = 33,
	COMMAND_TAG_LEASE_MS = 34,
	COMMAND_TAG_RESOURCE_LOCK = 35,
	COMMAND_TAG_SYNC_POINT = 36,
	COMMAND_TAG_USES_NODE_LOGIN = 37,
	COMMAND_TAG_FORWARDS_SOCKETS = 38,
	COMMAND_TAG_INHERITED = 39,
	COMMAND_TAG_GROUPS = 40,
	COMMAND_TAG_COUNT = 41,
};

static inline void put_command_arguments(struct buffer *to, const char *value) { put_text(to, 1, value); }
static inline void put_command_environment(struct buffer *to, const char *value) { put_text(to, 2, value); }
static inline void put_command_directory(struct buffer *to, const char *value) { put_text(to, 3, value); }
static inline void put_command_umask(struct buffer *to, uint64_t value) { if (value != 18) put_number(to, 4, value); }
static inline void put_command_nice(struct buffer *to, uint64_t value) { put_number(to, 5, value); }
static inline void put_command_limits(struct buffer *to, struct resource_limit value) { uint8_t at[RESOURCE_LIMIT_BYTES]; encode_resource_limit(at, value); put_bytes(to, 6, at, sizeof at); }
static inline void put_command_terminals(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 7, value); }
static inline void put_command_closed(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 8, value); }
static inline void put_command_window(struct buffer *to, struct window_size value) { uint8_t at[WINDOW_SIZE_BYTES]; encode_window_size(at, value); put_bytes(to, 9, at, sizeof at); }
static inline void put_command_modes(struct buffer *to, const void *value, size_t length) { put_bytes(to, 10, value, length); }
static inline void put_command_timeout_ms(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 11, value); }
static inline void put_command_waits_for_eof(struct buffer *to, bool value) { if (value) put_number(to, 12, 1); }
static inline void put_command_null_devices(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 13, value); }
static inline void put_command_ignored_signals(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 14, value); }
static inline void put_command_coherence_ms(struct buffer *to, uint64_t value) { put_number(to, 15, value); }
static inline void put_command_argument_files(struct buffer *to, const void *value, size_t length) { put_bytes(to, 16, value, length); }
static inline void put_command_directory_inode(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 17, value); }
static inline void put_command_mount_generation(struct buffer *to, uint64_t value) { put_number(to, 19, value); }
static inline void put_command_coherence_on_network_ms(struct buffer *to, uint64_t value) { put_number(to, 20, value); }
static inline void put_command_namespace_pid(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 21, value); }
static inline void put_command_gpus(struct buffer *to, const char *value) { put_text(to, 22, value); }
static inline void put_command_environment_overrides(struct buffer *to, const char *value) { put_text(to, 23, value); }
static inline void put_command_memory_limit(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 25, value); }
static inline void put_command_is_directory_check(struct buffer *to, bool value) { if (value) put_number(to, 26, 1); }
static inline void put_command_has_merged_output(struct buffer *to, bool value) { if (value) put_number(to, 28, 1); }
static inline void put_command_min_nice(struct buffer *to, uint64_t value) { put_number(to, 29, value); }
static inline void put_command_input_file(struct buffer *to, struct input_file_status value) { uint8_t at[INPUT_FILE_STATUS_BYTES]; encode_input_file_status(at, value); put_bytes(to, 30, at, sizeof at); }
static inline void put_command_input_path(struct buffer *to, const char *value) { put_text(to, 31, value); }
static inline void put_command_input_copy(struct buffer *to, const void *value, size_t length) { put_bytes(to, 32, value, length); }
static inline void put_command_command_id(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 33, value); }
static inline void put_command_lease_ms(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 34, value); }
static inline void put_command_resource_lock(struct buffer *to, const char *value) { put_text(to, 35, value); }
static inline void put_command_sync_point(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 36, value); }
static inline void put_command_uses_node_login(struct buffer *to, bool value) { if (value) put_number(to, 37, 1); }
static inline void put_command_forwards_sockets(struct buffer *to, bool value) { if (value) put_number(to, 38, 1); }
static inline void put_command_inherited(struct buffer *to, struct inherited value) { uint8_t at[INHERITED_BYTES]; encode_inherited(at, value); put_bytes(to, 39, at, sizeof at); }
static inline void put_command_groups(struct buffer *to, uint64_t value) { put_number(to, 40, value); }

/* The fields of `requestFields` in src/core/wire, where they are described. */

enum request_tag {
	REQUEST_TAG_COMMAND = 32,
	REQUEST_TAG_ONLY = 33,
	REQUEST_TAG_EXCLUDE = 34,
	REQUEST_TAG_MILLICPUS = 36,
	REQUEST_TAG_MEMORY_BYTES = 37,
	REQUEST_TAG_SESSION = 38,
	REQUEST_TAG_VERBOSITY = 39,
	REQUEST_TAG_REQUIRE_CLUSTER = 40,
	REQUEST_TAG_RETRIES = 42,
	REQUEST_TAG_REMOTE_SHELL_ENVIRONMENT = 44,
	REQUEST_TAG_CLIENT_PID = 46,
	REQUEST_TAG_REMOTE_SHELL = 49,
	REQUEST_TAG_GPUS = 51,
	REQUEST_TAG_GPU_MEMORY_BYTES = 52,
	REQUEST_TAG_WAIT_MS = 53,
	REQUEST_TAG_HANDS_OVER_DETACHED_JOB = 54,
	REQUEST_TAG_DIRECTORY = 55,
	REQUEST_TAG_NODE_DIRECTORIES = 56,
	REQUEST_TAG_USES_NODE_SYSTEM = 57,
	REQUEST_TAG_IS_RECIPE = 58,
	REQUEST_TAG_ALLOWS_LOCAL_FALLBACK = 60,
	REQUEST_TAG_IS_UNDER_MAKE = 61,
	REQUEST_TAG_DETACHED = 62,
	REQUEST_TAG_STDIN_PATH = 63,
	REQUEST_TAG_STDIN_COPY = 64,
	REQUEST_TAG_IS_STDIN_OWNER_ONLY = 65,
	REQUEST_TAG_ALLOWED_PATHS = 66,
	REQUEST_TAG_LEASE_MS = 67,
	REQUEST_TAG_CLIENT_PID_NAMESPACE = 69,
	REQUEST_TAG_STRAGGLER_MS = 74,
	REQUEST_TAG_SKIPS_MOUNT = 75,
	REQUEST_TAG_IS_LOCAL_ONLY = 76,
	REQUEST_TAG_JOB_AGE_MS = 77,
	REQUEST_TAG_LOCALHOST_LISTS = 78,
	REQUEST_TAG_RUNTIME_FILES = 81,
	REQUEST_TAG_EXPECTED_CPU_MS = 84,
	REQUEST_TAG_IS_QUEUE_OPTIONAL = 85,
	REQUEST_TAG_PARENT = 86,
	REQUEST_TAG_PLACEHOLDERS = 87,
	REQUEST_TAG_LOCAL_DESCRIPTOR = 88,
	REQUEST_TAG_RUNTIME_SEARCH_DIRECTORY = 89,
	REQUEST_TAG_NAMED_PIPES = 90,
	REQUEST_TAG_COUNT = 91,
};

static inline void put_request_command(struct buffer *to, const void *value, size_t length) { put_bytes(to, 32, value, length); }
static inline void put_request_only(struct buffer *to, const char *value) { put_text(to, 33, value); }
static inline void put_request_exclude(struct buffer *to, const char *value) { put_text(to, 34, value); }
static inline void put_request_millicpus(struct buffer *to, uint64_t value) { put_number(to, 36, value); }
static inline void put_request_memory_bytes(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 37, value); }
static inline void put_request_session(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 38, value); }
static inline void put_request_verbosity(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 39, value); }
static inline void put_request_require_cluster(struct buffer *to, bool value) { if (value) put_number(to, 40, 1); }
static inline void put_request_retries(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 42, value); }
static inline void put_request_remote_shell_environment(struct buffer *to, const char *value) { put_text(to, 44, value); }
static inline void put_request_client_pid(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 46, value); }
static inline void put_request_remote_shell(struct buffer *to, const char *value) { put_text(to, 49, value); }
static inline void put_request_gpus(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 51, value); }
static inline void put_request_gpu_memory_bytes(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 52, value); }
static inline void put_request_wait_ms(struct buffer *to, uint64_t value) { put_number(to, 53, value); }
static inline void put_request_hands_over_detached_job(struct buffer *to, bool value) { if (value) put_number(to, 54, 1); }
static inline void put_request_directory(struct buffer *to, const char *value) { put_text(to, 55, value); }
static inline void put_request_node_directories(struct buffer *to, const char *value) { put_text(to, 56, value); }
static inline void put_request_uses_node_system(struct buffer *to, bool value) { if (value) put_number(to, 57, 1); }
static inline void put_request_is_recipe(struct buffer *to, bool value) { if (value) put_number(to, 58, 1); }
static inline void put_request_allows_local_fallback(struct buffer *to, bool value) { if (value) put_number(to, 60, 1); }
static inline void put_request_is_under_make(struct buffer *to, bool value) { if (value) put_number(to, 61, 1); }
static inline void put_request_detached(struct buffer *to, const char *value) { put_text(to, 62, value); }
static inline void put_request_stdin_path(struct buffer *to, const char *value) { put_text(to, 63, value); }
static inline void put_request_stdin_copy(struct buffer *to, const void *value, size_t length) { put_bytes(to, 64, value, length); }
static inline void put_request_is_stdin_owner_only(struct buffer *to, bool value) { if (value) put_number(to, 65, 1); }
static inline void put_request_allowed_paths(struct buffer *to, const char *value) { put_text(to, 66, value); }
static inline void put_request_lease_ms(struct buffer *to, uint64_t value) { put_number(to, 67, value); }
static inline void put_request_client_pid_namespace(struct buffer *to, uint64_t value) { put_number(to, 69, value); }
static inline void put_request_straggler_ms(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 74, value); }
static inline void put_request_skips_mount(struct buffer *to, bool value) { if (value) put_number(to, 75, 1); }
static inline void put_request_is_local_only(struct buffer *to, bool value) { if (value) put_number(to, 76, 1); }
static inline void put_request_job_age_ms(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 77, value); }
static inline void put_request_localhost_lists(struct buffer *to, const char *value) { put_text(to, 78, value); }
static inline void put_request_runtime_files(struct buffer *to, const char *value) { put_text(to, 81, value); }
static inline void put_request_expected_cpu_ms(struct buffer *to, uint64_t value) { put_number(to, 84, value); }
static inline void put_request_is_queue_optional(struct buffer *to, bool value) { if (value) put_number(to, 85, 1); }
static inline void put_request_parent(struct buffer *to, const char *value) { put_text(to, 86, value); }
static inline void put_request_placeholders(struct buffer *to, const char *value) { put_text(to, 87, value); }
static inline void put_request_local_descriptor(struct buffer *to, const char *value) { put_text(to, 88, value); }
static inline void put_request_runtime_search_directory(struct buffer *to, const char *value) { put_text(to, 89, value); }
static inline void put_request_named_pipes(struct buffer *to, const char *value) { put_text(to, 90, value); }

#endif
