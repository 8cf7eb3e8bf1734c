/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_COMMAND_GENERATED_H
#define DSH_COMMAND_GENERATED_H

#include "field-reader.h"

/* `commandFields` in src/core/wire describes the members. Each array ends with a zeroed element. */
struct command {
	char **arguments; size_t argument_count;
	char **environment; size_t environment_count;
	char *directory;
	int umask;
	int nice; bool has_nice;
	struct resource_limit *limits; size_t limit_count;
	int terminals;
	int closed;
	struct window_size window; bool has_window;
	struct field_value modes; bool has_modes;
	uint64_t timeout_ms;
	int null_devices;
	uint64_t ignored_signals;
	uint64_t coherence_ms; bool has_coherence_ms;
	struct field_value *argument_files; size_t argument_file_count;
	uint64_t directory_inode;
	uint64_t mount_generation; bool has_mount_generation;
	uint64_t coherence_on_network_ms; bool has_coherence_on_network_ms;
	uint64_t namespace_pid;
	char **gpus; size_t gpu_count;
	char **environment_overrides; size_t environment_override_count;
	uint64_t memory_limit;
	bool is_directory_check;
	bool has_merged_output;
	int min_nice; bool has_min_nice;
	struct input_file_status input_file; bool has_input_file;
	char *input_path;
	struct field_value input_copy; bool has_input_copy;
	uint32_t command_id;
	uint64_t lease_ms;
	char *resource_lock;
	uint32_t sync_point;
	bool uses_node_login;
	bool forwards_sockets;
	bool reports_connections;
	bool is_local;
	struct inherited *inherited; size_t inherited_count;
	uint32_t *groups; size_t group_count;
	uint32_t grace_ms;
	int redirected;
	bool has_compiler_directory;
	bool has_input_ended;
	char **storage_locks; size_t storage_lock_count;
	char **login_environment; size_t login_environment_count;
	uint32_t leftover_wait_ms; bool has_leftover_wait_ms;
	bool spools_output;
	bool has_unreadable_input;
	bool needs_whole_output;
	/* Owns the strings and arrays. */
	struct arena arena;
};

static inline void read_command_fields(struct field_reader *from, struct command *to)
{
	to->arguments = arena_allocate(&to->arena, from->counts[1] + 1, sizeof *to->arguments);
	to->environment = arena_allocate(&to->arena, from->counts[2] + 1, sizeof *to->environment);
	to->umask = 18;
	to->limits = arena_allocate(&to->arena, from->counts[6] + 1, sizeof *to->limits);
	to->argument_files = arena_allocate(&to->arena, from->counts[16] + 1, sizeof *to->argument_files);
	to->gpus = arena_allocate(&to->arena, from->counts[22] + 1, sizeof *to->gpus);
	to->environment_overrides = arena_allocate(&to->arena, from->counts[23] + 1, sizeof *to->environment_overrides);
	to->inherited = arena_allocate(&to->arena, from->counts[39] + 1, sizeof *to->inherited);
	to->groups = arena_allocate(&to->arena, from->counts[40] + 1, sizeof *to->groups);
	to->grace_ms = 60000;
	to->storage_locks = arena_allocate(&to->arena, from->counts[47] + 1, sizeof *to->storage_locks);
	to->login_environment = arena_allocate(&to->arena, from->counts[48] + 1, sizeof *to->login_environment);
	while (read_field(from)) switch (from->tag) {
	case 1: to->arguments[to->argument_count++] = get_field_string(from); break;
	case 2: to->environment[to->environment_count++] = get_field_string(from); break;
	case 3: to->directory = get_field_string(from); break;
	case 4: if (is_number_field(from, 511)) { to->umask = (int)read_u64(from->value.bytes); } break;
	case 5: if (is_number_field(from, 39)) { to->nice = (int)read_u64(from->value.bytes); to->has_nice = true; } break;
	case 6: if (from->value.length == RESOURCE_LIMIT_BYTES) { to->limits[to->limit_count++] = decode_resource_limit(from->value.bytes); } break;
	case 7: if (is_number_field(from, 7)) { to->terminals = (int)read_u64(from->value.bytes); } break;
	case 8: if (is_number_field(from, 7)) { to->closed = (int)read_u64(from->value.bytes); } break;
	case 9: if (from->value.length == WINDOW_SIZE_BYTES) { to->window = decode_window_size(from->value.bytes); to->has_window = true; } break;
	case 10: to->modes = from->value; to->has_modes = true; break;
	case 11: if (is_number_field(from, UINT64_MAX)) { to->timeout_ms = read_u64(from->value.bytes); } break;
	case 13: if (is_number_field(from, 7)) { to->null_devices = (int)read_u64(from->value.bytes); } break;
	case 14: if (is_number_field(from, UINT64_MAX)) { to->ignored_signals = read_u64(from->value.bytes); } break;
	case 15: if (is_number_field(from, UINT64_MAX)) { to->coherence_ms = read_u64(from->value.bytes); to->has_coherence_ms = true; } break;
	case 16: to->argument_files[to->argument_file_count++] = from->value; break;
	case 17: if (is_number_field(from, UINT64_MAX)) { to->directory_inode = read_u64(from->value.bytes); } break;
	case 19: if (is_number_field(from, UINT64_MAX)) { to->mount_generation = read_u64(from->value.bytes); to->has_mount_generation = true; } break;
	case 20: if (is_number_field(from, UINT64_MAX)) { to->coherence_on_network_ms = read_u64(from->value.bytes); to->has_coherence_on_network_ms = true; } break;
	case 21: if (is_number_field(from, UINT64_MAX)) { to->namespace_pid = read_u64(from->value.bytes); } break;
	case 22: to->gpus[to->gpu_count++] = get_field_string(from); break;
	case 23: to->environment_overrides[to->environment_override_count++] = get_field_string(from); break;
	case 25: if (is_number_field(from, UINT64_MAX)) { to->memory_limit = read_u64(from->value.bytes); } break;
	case 26: if (is_number_field(from, UINT64_MAX)) { to->is_directory_check = read_u64(from->value.bytes) == 1; } break;
	case 28: if (is_number_field(from, UINT64_MAX)) { to->has_merged_output = read_u64(from->value.bytes) == 1; } break;
	case 29: if (is_number_field(from, 19)) { to->min_nice = (int)read_u64(from->value.bytes); to->has_min_nice = true; } break;
	case 30: if (from->value.length == INPUT_FILE_STATUS_BYTES) { to->input_file = decode_input_file_status(from->value.bytes); to->has_input_file = true; } break;
	case 31: to->input_path = get_field_string(from); break;
	case 32: to->input_copy = from->value; to->has_input_copy = true; break;
	case 33: if (is_number_field(from, 4294967295)) { to->command_id = (uint32_t)read_u64(from->value.bytes); } break;
	case 34: if (is_number_field(from, UINT64_MAX)) { to->lease_ms = read_u64(from->value.bytes); } break;
	case 35: to->resource_lock = get_field_string(from); break;
	case 36: if (is_number_field(from, 4294967295)) { to->sync_point = (uint32_t)read_u64(from->value.bytes); } break;
	case 37: if (is_number_field(from, UINT64_MAX)) { to->uses_node_login = read_u64(from->value.bytes) == 1; } break;
	case 38: if (is_number_field(from, UINT64_MAX)) { to->forwards_sockets = read_u64(from->value.bytes) == 1; } break;
	case 44: if (is_number_field(from, UINT64_MAX)) { to->reports_connections = read_u64(from->value.bytes) == 1; } break;
	case 43: if (is_number_field(from, UINT64_MAX)) { to->is_local = read_u64(from->value.bytes) == 1; } break;
	case 39: if (from->value.length == INHERITED_BYTES) { to->inherited[to->inherited_count++] = decode_inherited(from->value.bytes); } break;
	case 40: if (is_number_field(from, 4294967295)) { to->groups[to->group_count++] = (uint32_t)read_u64(from->value.bytes); } break;
	case 41: if (is_number_field(from, 4294967295)) { to->grace_ms = (uint32_t)read_u64(from->value.bytes); } break;
	case 42: if (is_number_field(from, 7)) { to->redirected = (int)read_u64(from->value.bytes); } break;
	case 45: if (is_number_field(from, UINT64_MAX)) { to->has_compiler_directory = read_u64(from->value.bytes) == 1; } break;
	case 46: if (is_number_field(from, UINT64_MAX)) { to->has_input_ended = read_u64(from->value.bytes) == 1; } break;
	case 47: to->storage_locks[to->storage_lock_count++] = get_field_string(from); break;
	case 48: to->login_environment[to->login_environment_count++] = get_field_string(from); break;
	case 49: if (is_number_field(from, 4294967295)) { to->leftover_wait_ms = (uint32_t)read_u64(from->value.bytes); to->has_leftover_wait_ms = true; } break;
	case 50: if (is_number_field(from, UINT64_MAX)) { to->spools_output = read_u64(from->value.bytes) == 1; } break;
	case 51: if (is_number_field(from, UINT64_MAX)) { to->has_unreadable_input = read_u64(from->value.bytes) == 1; } break;
	case 52: if (is_number_field(from, UINT64_MAX)) { to->needs_whole_output = read_u64(from->value.bytes) == 1; } break;
	}
}

#endif
