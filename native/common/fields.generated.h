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
	COMMAND_TAG_REPORTS_CONNECTIONS = 44,
	COMMAND_TAG_IS_LOCAL = 43,
	COMMAND_TAG_INHERITED = 39,
	COMMAND_TAG_GROUPS = 40,
	COMMAND_TAG_GRACE_MS = 41,
	COMMAND_TAG_REDIRECTED = 42,
	COMMAND_TAG_HAS_COMPILER_DIRECTORY = 45,
	COMMAND_TAG_HAS_INPUT_ENDED = 46,
	COMMAND_TAG_STORAGE_LOCKS = 47,
	COMMAND_TAG_LOGIN_ENVIRONMENT = 48,
	COMMAND_TAG_LEFTOVER_WAIT_MS = 49,
	COMMAND_TAG_SPOOLS_OUTPUT = 50,
	COMMAND_TAG_HAS_UNREADABLE_INPUT = 51,
	COMMAND_TAG_NEEDS_WHOLE_OUTPUT = 52,
	COMMAND_TAG_COUNT = 53,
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
static inline void put_command_reports_connections(struct buffer *to, bool value) { if (value) put_number(to, 44, 1); }
static inline void put_command_is_local(struct buffer *to, bool value) { if (value) put_number(to, 43, 1); }
static inline void put_command_inherited(struct buffer *to, struct inherited value) { uint8_t at[INHERITED_BYTES]; encode_inherited(at, value); put_bytes(to, 39, at, sizeof at); }
static inline void put_command_groups(struct buffer *to, uint64_t value) { put_number(to, 40, value); }
static inline void put_command_grace_ms(struct buffer *to, uint64_t value) { if (value != 60000) put_number(to, 41, value); }
static inline void put_command_redirected(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 42, value); }
static inline void put_command_has_compiler_directory(struct buffer *to, bool value) { if (value) put_number(to, 45, 1); }
static inline void put_command_has_input_ended(struct buffer *to, bool value) { if (value) put_number(to, 46, 1); }
static inline void put_command_storage_locks(struct buffer *to, const char *value) { put_text(to, 47, value); }
static inline void put_command_login_environment(struct buffer *to, const char *value) { put_text(to, 48, value); }
static inline void put_command_leftover_wait_ms(struct buffer *to, uint64_t value) { put_number(to, 49, value); }
static inline void put_command_spools_output(struct buffer *to, bool value) { if (value) put_number(to, 50, 1); }
static inline void put_command_has_unreadable_input(struct buffer *to, bool value) { if (value) put_number(to, 51, 1); }
static inline void put_command_needs_whole_output(struct buffer *to, bool value) { if (value) put_number(to, 52, 1); }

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
	REQUEST_TAG_DIRECTORY = 55,
	REQUEST_TAG_NODE_DIRECTORIES = 56,
	REQUEST_TAG_USES_NODE_SYSTEM = 57,
	REQUEST_TAG_IS_RECIPE = 58,
	REQUEST_TAG_IS_WARM_UP = 113,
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
	REQUEST_TAG_EXPECTED_CPU_MS = 84,
	REQUEST_TAG_IS_QUEUE_OPTIONAL = 85,
	REQUEST_TAG_PARENT = 86,
	REQUEST_TAG_RUNTIME_SEARCH_DIRECTORY = 89,
	REQUEST_TAG_PATHS = 91,
	REQUEST_TAG_DESCRIPTORS = 92,
	REQUEST_TAG_WORDS = 93,
	REQUEST_TAG_SCRIPTS = 94,
	REQUEST_TAG_HAS_UNREAD_STDIN = 95,
	REQUEST_TAG_HISTORY_STATE = 96,
	REQUEST_TAG_NODE_DIRECTORIES_VARIABLE = 97,
	REQUEST_TAG_ALLOW_VARIABLE = 98,
	REQUEST_TAG_LOCALHOST_VARIABLE = 99,
	REQUEST_TAG_CACHE_SIZE_VARIABLE = 115,
	REQUEST_TAG_JOB_NAME = 100,
	REQUEST_TAG_ARRAY = 101,
	REQUEST_TAG_AFTER = 102,
	REQUEST_TAG_IS_SHELL_SCRIPT = 103,
	REQUEST_TAG_MISSING_PROGRAM = 104,
	REQUEST_TAG_HAS_OMITTED_SCRIPTS = 105,
	REQUEST_TAG_REDIRECTED = 106,
	REQUEST_TAG_OUTPUT_FILES = 107,
	REQUEST_TAG_ENCLOSING_JOB = 110,
	REQUEST_TAG_ALLOWS_DEGRADED = 111,
	REQUEST_TAG_IS_NODE_GRANTED = 112,
	REQUEST_TAG_INCLUDED_PATHS = 114,
	REQUEST_TAG_SYNCS_PROJECT = 116,
	REQUEST_TAG_EXCLUDE_OPTIONS = 117,
	REQUEST_TAG_EXCLUDE_VARIABLE = 118,
	REQUEST_TAG_HAS_WITHHELD_INPUT = 119,
	REQUEST_TAG_COUNT = 120,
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
static inline void put_request_directory(struct buffer *to, const char *value) { put_text(to, 55, value); }
static inline void put_request_node_directories(struct buffer *to, const char *value) { put_text(to, 56, value); }
static inline void put_request_uses_node_system(struct buffer *to, bool value) { if (value) put_number(to, 57, 1); }
static inline void put_request_is_recipe(struct buffer *to, bool value) { if (value) put_number(to, 58, 1); }
static inline void put_request_is_warm_up(struct buffer *to, bool value) { if (value) put_number(to, 113, 1); }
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
static inline void put_request_expected_cpu_ms(struct buffer *to, uint64_t value) { put_number(to, 84, value); }
static inline void put_request_is_queue_optional(struct buffer *to, bool value) { if (value) put_number(to, 85, 1); }
static inline void put_request_parent(struct buffer *to, const char *value) { put_text(to, 86, value); }
static inline void put_request_runtime_search_directory(struct buffer *to, const char *value) { put_text(to, 89, value); }
static inline void put_request_paths(struct buffer *to, const void *value, size_t length) { put_bytes(to, 91, value, length); }
static inline void put_request_descriptors(struct buffer *to, const void *value, size_t length) { put_bytes(to, 92, value, length); }
static inline void put_request_words(struct buffer *to, const char *value) { put_text(to, 93, value); }
static inline void put_request_scripts(struct buffer *to, const char *value) { put_text(to, 94, value); }
static inline void put_request_has_unread_stdin(struct buffer *to, bool value) { if (value) put_number(to, 95, 1); }
static inline void put_request_history_state(struct buffer *to, const char *value) { put_text(to, 96, value); }
static inline void put_request_node_directories_variable(struct buffer *to, const char *value) { put_text(to, 97, value); }
static inline void put_request_allow_variable(struct buffer *to, const char *value) { put_text(to, 98, value); }
static inline void put_request_localhost_variable(struct buffer *to, const char *value) { put_text(to, 99, value); }
static inline void put_request_cache_size_variable(struct buffer *to, const char *value) { put_text(to, 115, value); }
static inline void put_request_job_name(struct buffer *to, const char *value) { put_text(to, 100, value); }
static inline void put_request_array(struct buffer *to, const char *value) { put_text(to, 101, value); }
static inline void put_request_after(struct buffer *to, const char *value) { put_text(to, 102, value); }
static inline void put_request_is_shell_script(struct buffer *to, bool value) { if (value) put_number(to, 103, 1); }
static inline void put_request_missing_program(struct buffer *to, const char *value) { put_text(to, 104, value); }
static inline void put_request_has_omitted_scripts(struct buffer *to, bool value) { if (value) put_number(to, 105, 1); }
static inline void put_request_redirected(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 106, value); }
static inline void put_request_output_files(struct buffer *to, const char *value) { put_text(to, 107, value); }
static inline void put_request_enclosing_job(struct buffer *to, const char *value) { put_text(to, 110, value); }
static inline void put_request_allows_degraded(struct buffer *to, bool value) { if (value) put_number(to, 111, 1); }
static inline void put_request_is_node_granted(struct buffer *to, bool value) { if (value) put_number(to, 112, 1); }
static inline void put_request_included_paths(struct buffer *to, const char *value) { put_text(to, 114, value); }
static inline void put_request_syncs_project(struct buffer *to, bool value) { if (value) put_number(to, 116, 1); }
static inline void put_request_exclude_options(struct buffer *to, const char *value) { put_text(to, 117, value); }
static inline void put_request_exclude_variable(struct buffer *to, const char *value) { put_text(to, 118, value); }
static inline void put_request_has_withheld_input(struct buffer *to, bool value) { if (value) put_number(to, 119, 1); }

/* The fields of `pathFields` in src/core/wire, where they are described. */

enum path_tag {
	PATH_TAG_SOURCE = 1,
	PATH_TAG_TEXT = 2,
	PATH_TAG_ENTRY = 3,
	PATH_TAG_TARGET = 4,
	PATH_TAG_IS_PIPE = 5,
	PATH_TAG_IS_SOCKET = 6,
	PATH_TAG_HAS_DATABASE_SOCKET = 7,
	PATH_TAG_COUNT = 8,
};

static inline void put_path_source(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 1, value); }
static inline void put_path_text(struct buffer *to, const char *value) { put_text(to, 2, value); }
static inline void put_path_entry(struct buffer *to, const char *value) { put_text(to, 3, value); }
static inline void put_path_target(struct buffer *to, const char *value) { put_text(to, 4, value); }
static inline void put_path_is_pipe(struct buffer *to, bool value) { if (value) put_number(to, 5, 1); }
static inline void put_path_is_socket(struct buffer *to, bool value) { if (value) put_number(to, 6, 1); }
static inline void put_path_has_database_socket(struct buffer *to, bool value) { if (value) put_number(to, 7, 1); }

/* The fields of `descriptorFields` in src/core/wire, where they are described. */

enum descriptor_tag {
	DESCRIPTOR_TAG_NUMBER = 1,
	DESCRIPTOR_TAG_TARGET = 2,
	DESCRIPTOR_TAG_IS_PLACEHOLDER = 3,
	DESCRIPTOR_TAG_IS_OMITTED = 4,
	DESCRIPTOR_TAG_IS_TWO_WAY_PIPE = 5,
	DESCRIPTOR_TAG_IS_WRITABLE_FILE = 6,
	DESCRIPTOR_TAG_IS_PATH_ONLY = 7,
	DESCRIPTOR_TAG_HOLDS_LOCK = 8,
	DESCRIPTOR_TAG_COUNT = 9,
};

static inline void put_descriptor_number(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 1, value); }
static inline void put_descriptor_target(struct buffer *to, const char *value) { put_text(to, 2, value); }
static inline void put_descriptor_is_placeholder(struct buffer *to, bool value) { if (value) put_number(to, 3, 1); }
static inline void put_descriptor_is_omitted(struct buffer *to, bool value) { if (value) put_number(to, 4, 1); }
static inline void put_descriptor_is_two_way_pipe(struct buffer *to, bool value) { if (value) put_number(to, 5, 1); }
static inline void put_descriptor_is_writable_file(struct buffer *to, bool value) { if (value) put_number(to, 6, 1); }
static inline void put_descriptor_is_path_only(struct buffer *to, bool value) { if (value) put_number(to, 7, 1); }
static inline void put_descriptor_holds_lock(struct buffer *to, bool value) { if (value) put_number(to, 8, 1); }

/* The fields of `jobReportFields` in src/core/wire, where they are described. */

enum job_report_tag {
	JOB_REPORT_TAG_TASK = 1,
	JOB_REPORT_TAG_SUPERVISOR_PID = 2,
	JOB_REPORT_TAG_CLIENT_PID = 3,
	JOB_REPORT_TAG_NODE = 4,
	JOB_REPORT_TAG_PID = 5,
	JOB_REPORT_TAG_IS_DISCONNECTED = 6,
	JOB_REPORT_TAG_IS_LOG_INCOMPLETE = 7,
	JOB_REPORT_TAG_CHANNEL = 8,
	JOB_REPORT_TAG_CPU_MS = 9,
	JOB_REPORT_TAG_PEAK_MEMORY_BYTES = 10,
	JOB_REPORT_TAG_WAIT_STATUS = 11,
	JOB_REPORT_TAG_OUTCOME_KIND = 12,
	JOB_REPORT_TAG_MESSAGE = 13,
	JOB_REPORT_TAG_FAILURE_REASON = 14,
	JOB_REPORT_TAG_COUNT = 15,
};

static inline void put_job_report_task(struct buffer *to, const char *value) { put_text(to, 1, value); }
static inline void put_job_report_supervisor_pid(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 2, value); }
static inline void put_job_report_client_pid(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 3, value); }
static inline void put_job_report_node(struct buffer *to, const char *value) { put_text(to, 4, value); }
static inline void put_job_report_pid(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 5, value); }
static inline void put_job_report_is_disconnected(struct buffer *to, bool value) { if (value) put_number(to, 6, 1); }
static inline void put_job_report_is_log_incomplete(struct buffer *to, bool value) { if (value) put_number(to, 7, 1); }
static inline void put_job_report_channel(struct buffer *to, uint64_t value) { put_number(to, 8, value); }
static inline void put_job_report_cpu_ms(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 9, value); }
static inline void put_job_report_peak_memory_bytes(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 10, value); }
static inline void put_job_report_wait_status(struct buffer *to, uint64_t value) { put_number(to, 11, value); }
static inline void put_job_report_outcome_kind(struct buffer *to, uint64_t value) { if (value != 0) put_number(to, 12, value); }
static inline void put_job_report_message(struct buffer *to, const char *value) { put_text(to, 13, value); }
static inline void put_job_report_failure_reason(struct buffer *to, uint64_t value) { put_number(to, 14, value); }

#define JOB_FRAME_SOCKET "frames.sock"

enum outcome_kind {
	OUTCOME_EXITED = 0,
	OUTCOME_SIGNALED = 1,
	OUTCOME_NOT_STARTED = 2,
	OUTCOME_TIMED_OUT = 3,
	OUTCOME_LOST = 4,
};

enum path_source {
	PATH_SOURCE_ARGUMENT = 0,
	PATH_SOURCE_PROGRAM = 1,
	PATH_SOURCE_WORD = 2,
	PATH_SOURCE_JOBSERVER = 3,
};

enum word_role {
	WORD_ROLE_PREFIX = 1,
	WORD_ROLE_PROGRAM = 2,
	WORD_ROLE_ARGUMENT = 3,
	WORD_ROLE_REDIRECTED = 4,
	WORD_ROLE_ISOLATOR = 5,
};

#endif
