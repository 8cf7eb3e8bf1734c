/* Decodes and validates the tag-length-value fields of a START frame. */
#include "command.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "environment.h"
#include "memory.h"
#include "node-login.h"

enum {
	NUMBER_BYTES = 8,
	UMASK_DEFAULT = 022,
	STANDARD_STREAMS_MASK = 7,
	OUTPUTS_MASK = 6,
};

struct field {
	uint16_t tag;
	const uint8_t *value;
	size_t length;
};

struct field_reader {
	const uint8_t *at;
	size_t remaining_bytes;
};

/* Tracks a command's strings while they are copied out of the frame and NUL-terminated. */
struct string_copier {
	char *next;
	size_t argument_count;
	bool has_embedded_nul;
};

static bool read_field(struct field_reader *reader, struct field *field)
{
	if (reader->remaining_bytes < FIELD_HEADER_BYTES)
		return false;
	*field = (struct field){
		.tag = read_u16(reader->at),
		.value = reader->at + FIELD_HEADER_BYTES,
		.length = read_u32(reader->at + 2),
	};
	if (field->length > reader->remaining_bytes - FIELD_HEADER_BYTES)
		return false;
	reader->at += FIELD_HEADER_BYTES + field->length;
	reader->remaining_bytes -= FIELD_HEADER_BYTES + field->length;
	return true;
}

/*
 * Counts the fields of each known tag, and records the last field of each tag. Returns false if a field is
 * truncated.
 */
static bool scan_fields(const uint8_t *bytes, size_t length, size_t counts[COMMAND_TAG_COUNT],
                        struct field last_fields[COMMAND_TAG_COUNT])
{
	struct field_reader reader = {bytes, length};
	struct field field;
	while (read_field(&reader, &field)) {
		if (field.tag >= COMMAND_TAG_COUNT)
			continue;
		counts[field.tag] += 1;
		last_fields[field.tag] = field;
	}
	return reader.remaining_bytes == 0;
}

static char *copy_field(struct string_copier *copier, const struct field *field)
{
	char *text = copier->next;
	memcpy(text, field->value, field->length);
	text[field->length] = '\0';
	copier->next += field->length + 1;
	return text;
}

static char *copy_string_field(struct string_copier *copier, const struct field *field)
{
	char *text = copy_field(copier, field);
	if (memchr(text, '\0', field->length) != NULL)
		copier->has_embedded_nul = true;
	return text;
}

/* Reads a NAME=VALUE field into the command's environment, replacing any variable of the same name. */
static void read_environment_override(struct command *command, struct string_copier *copier,
                                      const struct field *field)
{
	char *variable = copy_string_field(copier, field);
	size_t at = 0;
	while (at < command->environment_count && !has_same_variable_name(command->environment[at], variable))
		at += 1;
	command->environment[at] = variable;
	command->environment_count += at == command->environment_count ? 1 : 0;
}

/* Reads the file report (file-report.h) for a file that the command's arguments name. */
static void read_argument_file(struct command *command, struct string_copier *copier,
                               const struct field *field)
{
	struct file_report report;
	/* read_report returns 0 for an invalid report, so an empty field needs its own check. */
	if (field->length == 0 || read_report(field->value, field->length, &report) != field->length)
		return;
	struct field path = {field->tag, (const uint8_t *)report.path, report.path_length};
	report.path = copy_string_field(copier, &path);
	command->argument_files[command->argument_file_count++] = report;
}

static void read_limit(struct command *command, const uint8_t *value)
{
	uint8_t resource = value[0];
	if (resource >= RLIM_NLIMITS || command->limits[resource].is_given)
		return;
	command->limits[resource] = (struct limit){true, read_u64(value + 2), read_u64(value + 10)};
}

static struct input_file decode_input_file(const uint8_t *value)
{
	return (struct input_file){
		.is_present = true,
		.offset = (off_t)read_u64(value),
		.inode = read_u64(value + 8),
		.mtime = {.tv_sec = (time_t)read_u64(value + 16), .tv_nsec = (long)read_u32(value + 24)},
		.mode = read_u16(value + 28) & 0777,
		.flags = read_u16(value + 30) & (O_ACCMODE | O_APPEND),
	};
}

static void read_inherited(struct command *command, const uint8_t *value)
{
	int number = (int)read_u32(value + 2);
	if (command->inherited_count == INHERITED_MAX || number < STREAM_COUNT)
		return;
	command->inherited[command->inherited_count++] = (struct inherited){
		.kind = value[0],
		.directions = value[1] & (INHERITED_INPUT | INHERITED_OUTPUT),
		.number = (uint32_t)number,
		.origin = read_u32(value + 6),
		.access_mode = value[10] & O_ACCMODE,
	};
}

/*
 * Reads a string or a repeatable field. A field with the wrong size for its tag is ignored, as in
 * src/core/wire/command.ts.
 */
static void read_string_or_repeated_field(struct command *command, struct string_copier *copier,
                                          const struct field *field)
{
	if (field->tag == COMMAND_TAG_ARGUMENTS)
		command->arguments[copier->argument_count++] = copy_string_field(copier, field);
	else if (field->tag == COMMAND_TAG_ENVIRONMENT)
		command->environment[command->environment_count++] = copy_string_field(copier, field);
	else if (field->tag == COMMAND_TAG_DIRECTORY && command->directory == NULL)
		command->directory = copy_string_field(copier, field);
	else if (field->tag == COMMAND_TAG_LIMITS && field->length == RESOURCE_LIMIT_BYTES)
		read_limit(command, field->value);
	else if (field->tag == COMMAND_TAG_ARGUMENT_FILES)
		read_argument_file(command, copier, field);
	else if (field->tag == COMMAND_TAG_INHERITED && field->length == INHERITED_BYTES)
		read_inherited(command, field->value);
	else if (field->tag == COMMAND_TAG_GPUS)
		command->gpus[command->gpu_count++] = copy_string_field(copier, field);
	else if (field->tag == COMMAND_TAG_RESOURCE_LOCK)
		command->resource_lock = copy_string_field(copier, field);
	else if (field->tag == COMMAND_TAG_ENVIRONMENT_OVERRIDES)
		read_environment_override(command, copier, field);
}

static uint64_t number_or_default(const struct field *field, uint64_t fallback)
{
	return field->length == NUMBER_BYTES ? read_u64(field->value) : fallback;
}

/*
 * Reads the fields that describe the standard streams. If they contradict each other, "closed" takes precedence
 * over /dev/null, and /dev/null takes precedence over a terminal.
 */
static void read_standard_stream_fields(struct command *command,
                                        const struct field last_fields[COMMAND_TAG_COUNT])
{
	command->closed = number_or_default(&last_fields[COMMAND_TAG_CLOSED], 0) & STANDARD_STREAMS_MASK;
	command->null_devices = number_or_default(&last_fields[COMMAND_TAG_NULL_DEVICES], 0) &
	                        STANDARD_STREAMS_MASK & ~command->closed;
	command->terminals = number_or_default(&last_fields[COMMAND_TAG_TERMINALS], 0) &
	                     STANDARD_STREAMS_MASK & ~(command->closed | command->null_devices);
	uint8_t non_pipes = command->closed | command->null_devices | command->terminals;
	command->has_merged_output = number_or_default(&last_fields[COMMAND_TAG_HAS_MERGED_OUTPUT], 0) == 1 &&
	                             (non_pipes & OUTPUTS_MASK) == 0;
	command->has_window = last_fields[COMMAND_TAG_WINDOW].length == WINDOW_SIZE_BYTES;
	if (command->has_window) {
		const uint8_t *value = last_fields[COMMAND_TAG_WINDOW].value;
		command->window = (struct winsize){read_u16(value), read_u16(value + 2), read_u16(value + 4),
		                                   read_u16(value + 6)};
	}
	command->has_modes = last_fields[COMMAND_TAG_MODES].length == TERMINAL_MODES_BYTES;
	if (command->has_modes)
		memcpy(command->modes, last_fields[COMMAND_TAG_MODES].value, TERMINAL_MODES_BYTES);
}

static void read_numbers(struct command *command, const struct field last_fields[COMMAND_TAG_COUNT])
{
	uint64_t nice = number_or_default(&last_fields[COMMAND_TAG_NICE], UINT64_MAX);
	command->umask = number_or_default(&last_fields[COMMAND_TAG_UMASK], UMASK_DEFAULT) & 0777;
	command->has_nice = nice < 2 * NICE_OFFSET;
	command->nice = command->has_nice ? (int)nice - NICE_OFFSET : 0;
	uint64_t min_nice = number_or_default(&last_fields[COMMAND_TAG_MIN_NICE], UINT64_MAX);
	command->min_nice = min_nice < NICE_OFFSET ? (int)min_nice : -1;
	command->timeout_ms = number_or_default(&last_fields[COMMAND_TAG_TIMEOUT_MS], 0);
	command->lease_ms = number_or_default(&last_fields[COMMAND_TAG_LEASE_MS], 0);
	command->waits_for_eof = number_or_default(&last_fields[COMMAND_TAG_WAITS_FOR_EOF], 0) == 1;
	command->ignored_signals = number_or_default(&last_fields[COMMAND_TAG_IGNORED_SIGNALS], 0);
	command->needs_barrier = last_fields[COMMAND_TAG_COHERENCE_MS].length == NUMBER_BYTES;
	command->needs_barrier_if_network_mount =
		last_fields[COMMAND_TAG_COHERENCE_ON_NETWORK_MS].length == NUMBER_BYTES;
	command->coherence_timeout_ms =
		number_or_default(&last_fields[COMMAND_TAG_COHERENCE_MS],
	                          number_or_default(&last_fields[COMMAND_TAG_COHERENCE_ON_NETWORK_MS], 0));
	command->directory_inode = number_or_default(&last_fields[COMMAND_TAG_DIRECTORY_INODE], 0);
	command->mount_generation =
		number_or_default(&last_fields[COMMAND_TAG_MOUNT_GENERATION], NO_MOUNT_GENERATION);
	command->memory_limit = number_or_default(&last_fields[COMMAND_TAG_MEMORY_LIMIT], 0);
	command->namespace_pid = number_or_default(&last_fields[COMMAND_TAG_NAMESPACE_PID], 0);
	command->id = (uint32_t)number_or_default(&last_fields[COMMAND_TAG_COMMAND_ID], 0);
	command->sync_point = (uint32_t)number_or_default(&last_fields[COMMAND_TAG_SYNC_POINT], 0);
	command->forwards_sockets = number_or_default(&last_fields[COMMAND_TAG_FORWARDS_SOCKETS], 0) == 1;
	command->uses_node_login = number_or_default(&last_fields[COMMAND_TAG_USES_NODE_LOGIN], 0) == 1;
	command->is_directory_check = number_or_default(&last_fields[COMMAND_TAG_IS_DIRECTORY_CHECK], 0) == 1;
}

/* Reads the fields about a regular file on stdin. They are ignored unless stdin would otherwise be a pipe. */
static void read_input_file(struct command *command, struct string_copier *copier,
                            const struct field last_fields[COMMAND_TAG_COUNT])
{
	const struct field *path = &last_fields[COMMAND_TAG_INPUT_PATH],
			   *copy = &last_fields[COMMAND_TAG_INPUT_COPY];
	const uint8_t *value = last_fields[COMMAND_TAG_INPUT_FILE].value;
	if (last_fields[COMMAND_TAG_INPUT_FILE].length != INPUT_FILE_STATUS_BYTES ||
	    ((command->closed | command->null_devices | command->terminals) & 1) != 0)
		return;
	command->input_file = decode_input_file(value);
	command->input_file.copy_bytes = copy->length;
	command->input_file.path = path->value != NULL ? copy_string_field(copier, path) : NULL;
	command->input_file.copy = copy->value != NULL ? copy_field(copier, copy) : NULL;
}

static void read_groups(struct command *command, const struct field *field)
{
	command->group_count = field->length / GROUP_BYTES;
	command->groups = allocate(command->group_count, sizeof(gid_t));
	for (size_t i = 0; i < command->group_count; i += 1)
		command->groups[i] = read_u32(field->value + i * GROUP_BYTES);
}

const char *command_decode(const uint8_t *bytes, size_t length, struct command *command)
{
	size_t counts[COMMAND_TAG_COUNT] = {0};
	struct field last_fields[COMMAND_TAG_COUNT] = {0};
	if (!scan_fields(bytes, length, counts, last_fields))
		return "a field runs past the end of its frame";
	*command = (struct command){0};
	read_standard_stream_fields(command, last_fields);
	read_numbers(command, last_fields);
	/*
	 * A buffer as long as the frame holds all of the strings, because each string's terminating NUL takes
	 * less space than the string's field header did.
	 */
	command->string_storage = allocate(length, 1);
	command->arguments = allocate(counts[COMMAND_TAG_ARGUMENTS] + 1, sizeof(char *));
	command->environment =
		allocate(counts[COMMAND_TAG_ENVIRONMENT] + counts[COMMAND_TAG_ENVIRONMENT_OVERRIDES] + 1,
	                 sizeof(char *));
	command->inherited = allocate(counts[COMMAND_TAG_INHERITED], sizeof(struct inherited));
	command->gpus = allocate(counts[COMMAND_TAG_GPUS], sizeof(char *));
	command->argument_files = allocate(counts[COMMAND_TAG_ARGUMENT_FILES], sizeof(struct file_report));
	read_groups(command, &last_fields[COMMAND_TAG_GROUPS]);

	struct string_copier copier = {.next = command->string_storage};
	struct field_reader reader = {bytes, length};
	struct field field;
	while (read_field(&reader, &field))
		read_string_or_repeated_field(command, &copier, &field);
	read_input_file(command, &copier, last_fields);

	const char *reason = NULL;
	if (copier.argument_count == 0)
		reason = "a command without arguments";
	else if (command->directory == NULL || command->directory[0] != '/')
		reason = "a command whose directory is not an absolute path";
	else if (copier.has_embedded_nul)
		reason = "an argument with a NUL byte";
	if (reason != NULL)
		command_free(command);
	else if (command->uses_node_login)
		adopt_node_login(command);
	return reason;
}

void command_free(struct command *command)
{
	free(command->arguments);
	free(command->environment);
	free(command->argument_files);
	free(command->gpus);
	free(command->inherited);
	free(command->groups);
	free(command->string_storage);
	free(command->pwd_variable);
}
