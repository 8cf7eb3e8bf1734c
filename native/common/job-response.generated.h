/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_JOB_RESPONSE_GENERATED_H
#define DSH_JOB_RESPONSE_GENERATED_H

#include "field-reader.h"

/* `jobResponseFields` in src/core/wire describes the members. Each array ends with a zeroed element. */
struct job_response {
	uint64_t status; bool has_status;
	char *message;
	char *id;
	char *next_task;
	char *notice;
	uint64_t age_ms; bool has_age_ms;
	uint64_t log_segment; bool has_log_segment;
	uint64_t log_limit_bytes; bool has_log_limit_bytes;
	bool has_channel;
	uint64_t umask; bool has_umask;
	uint64_t nice; bool has_nice;
	char *limits;
	char *directory;
	char **argv; size_t argv_count;
	char **environment; size_t environment_count;
	bool is_node_granted;
	bool has_withheld_input;
	/* Owns the strings and arrays. */
	struct arena arena;
};

static inline void read_job_response_fields(struct field_reader *from, struct job_response *to)
{
	to->argv = arena_allocate(&to->arena, from->counts[13] + 1, sizeof *to->argv);
	to->environment = arena_allocate(&to->arena, from->counts[14] + 1, sizeof *to->environment);
	while (read_field(from)) switch (from->tag) {
	case 1: if (is_number_field(from, UINT64_MAX)) { to->status = read_u64(from->value.bytes); to->has_status = true; } break;
	case 2: to->message = get_field_string(from); break;
	case 3: to->id = get_field_string(from); break;
	case 4: to->next_task = get_field_string(from); break;
	case 17: to->notice = get_field_string(from); break;
	case 5: if (is_number_field(from, UINT64_MAX)) { to->age_ms = read_u64(from->value.bytes); to->has_age_ms = true; } break;
	case 6: if (is_number_field(from, UINT64_MAX)) { to->log_segment = read_u64(from->value.bytes); to->has_log_segment = true; } break;
	case 7: if (is_number_field(from, UINT64_MAX)) { to->log_limit_bytes = read_u64(from->value.bytes); to->has_log_limit_bytes = true; } break;
	case 8: if (is_number_field(from, UINT64_MAX)) { to->has_channel = read_u64(from->value.bytes) == 1; } break;
	case 9: if (is_number_field(from, UINT64_MAX)) { to->umask = read_u64(from->value.bytes); to->has_umask = true; } break;
	case 10: if (is_number_field(from, UINT64_MAX)) { to->nice = read_u64(from->value.bytes); to->has_nice = true; } break;
	case 11: to->limits = get_field_string(from); break;
	case 12: to->directory = get_field_string(from); break;
	case 13: to->argv[to->argv_count++] = get_field_string(from); break;
	case 14: to->environment[to->environment_count++] = get_field_string(from); break;
	case 16: if (is_number_field(from, UINT64_MAX)) { to->is_node_granted = read_u64(from->value.bytes) == 1; } break;
	case 18: if (is_number_field(from, UINT64_MAX)) { to->has_withheld_input = read_u64(from->value.bytes) == 1; } break;
	}
}

#endif
