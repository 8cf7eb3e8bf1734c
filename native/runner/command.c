#include "command.h"

#include <stdlib.h>
#include <string.h>

#include "bytes.h"
#include "host-variables.h"
#include "memory.h"

enum {
	FIELD_HEADER_BYTES = 6,
	NUMBER_BYTES = 8,
	UMASK_DEFAULT = 022,
	DESCRIPTORS_MASK = 7,
	OUTPUTS_MASK = 6,
};

struct field {
	uint16_t tag;
	const uint8_t *value;
	size_t length;
};

struct reader {
	const uint8_t *at;
	size_t left;
	bool has_failed;
};

/* The texts of a command while they are copied out of the frame, each with a NUL behind it. */
struct texts {
	char *next;
	size_t arguments;
	bool has_nul;
};

static bool read_field(struct reader *reader, struct field *field)
{
	if (reader->left == 0 || reader->has_failed)
		return false;
	reader->has_failed = true;
	if (reader->left < FIELD_HEADER_BYTES)
		return false;
	*field = (struct field){
		.tag = read_u16(reader->at),
		.value = reader->at + FIELD_HEADER_BYTES,
		.length = read_u32(reader->at + 2),
	};
	if (field->length > reader->left - FIELD_HEADER_BYTES)
		return false;
	reader->at += FIELD_HEADER_BYTES + field->length;
	reader->left -= FIELD_HEADER_BYTES + field->length;
	reader->has_failed = false;
	return true;
}

/* Counts each known tag, and notes its last field. False: a field runs past the end. */
static bool look_through(const uint8_t *bytes, size_t length, size_t counts[TAG_COUNT],
                         struct field last[TAG_COUNT])
{
	struct reader reader = {bytes, length, false};
	struct field field;
	while (read_field(&reader, &field)) {
		if (field.tag >= TAG_COUNT)
			continue;
		counts[field.tag] += 1;
		last[field.tag] = field;
	}
	return !reader.has_failed;
}

static char *copy_text_field(struct texts *texts, const struct field *field)
{
	char *text = texts->next;
	memcpy(text, field->value, field->length);
	text[field->length] = '\0';
	texts->next += field->length + 1;
	if (memchr(text, '\0', field->length) != NULL)
		texts->has_nul = true;
	return text;
}

static void read_text(struct command *command, struct texts *texts, const struct field *field)
{
	if (field->tag == TAG_ARGUMENT)
		command->arguments[texts->arguments++] = copy_text_field(texts, field);
	else if (field->tag == TAG_VARIABLE)
		command->variables[command->variable_count++] = copy_text_field(texts, field);
	else if (field->tag == TAG_DIRECTORY && command->directory == NULL)
		command->directory = copy_text_field(texts, field);
}

/* Replaces the caller's variable of the same name. */
static void read_own_variable(struct command *command, struct texts *texts, const struct field *field)
{
	char *variable = copy_text_field(texts, field);
	size_t at = 0;
	while (at < command->variable_count && !has_same_name(command->variables[at], variable))
		at += 1;
	command->variables[at] = variable;
	command->variable_count += at == command->variable_count ? 1 : 0;
}

static void read_known_file(struct command *command, struct texts *texts, const struct field *field)
{
	struct file_report report;
	/* An unsound report has length 0, too. */
	if (field->length == 0 || read_report(field->value, field->length, &report) != field->length)
		return;
	struct field path = {field->tag, (const uint8_t *)report.path, report.path_length};
	report.path = copy_text_field(texts, &path);
	command->known_files[command->known_file_count++] = report;
}

static void read_limit(struct command *command, const uint8_t *value)
{
	uint8_t resource = value[0];
	if (resource >= RLIM_NLIMITS || command->limits[resource].is_given)
		return;
	command->limits[resource] = (struct limit){true, read_u64(value + 2), read_u64(value + 10)};
}

/* The fields that may be repeated. One whose size is wrong for its tag is ignored, as in command.ts. */
static void read_repeated(struct command *command, struct texts *texts, const struct field *field)
{
	if (field->tag <= TAG_DIRECTORY)
		read_text(command, texts, field);
	else if (field->tag == TAG_LIMIT && field->length == LIMIT_BYTES)
		read_limit(command, field->value);
	else if (field->tag == TAG_KNOWN_FILE)
		read_known_file(command, texts, field);
	else if (field->tag == TAG_GPU)
		command->gpus[command->gpu_count++] = copy_text_field(texts, field);
	else if (field->tag == TAG_OWN_VARIABLE)
		read_own_variable(command, texts, field);
}

static uint64_t number(const struct field *field, uint64_t missing)
{
	return field->length == NUMBER_BYTES ? read_u64(field->value) : missing;
}

/*
 * Resolves contradictions: a closed descriptor is neither /dev/null nor a terminal, and /dev/null
 * is not a terminal.
 */
static void read_descriptors(struct command *command, const struct field last[TAG_COUNT])
{
	command->closed = number(&last[TAG_CLOSED], 0) & DESCRIPTORS_MASK;
	command->null_devices = number(&last[TAG_DEV_NULL], 0) & DESCRIPTORS_MASK & ~command->closed;
	command->terminals = number(&last[TAG_TERMINALS], 0) & DESCRIPTORS_MASK &
	                     ~(command->closed | command->null_devices);
	uint8_t special = command->closed | command->null_devices | command->terminals;
	command->has_one_output = number(&last[TAG_ONE_OUTPUT], 0) == 1 && (special & OUTPUTS_MASK) == 0;
	command->has_window = last[TAG_WINDOW].length == WINDOW_BYTES;
	if (command->has_window) {
		const uint8_t *value = last[TAG_WINDOW].value;
		command->window = (struct winsize){read_u16(value), read_u16(value + 2), read_u16(value + 4),
		                                   read_u16(value + 6)};
	}
	command->has_modes = last[TAG_MODES].length == TERMINAL_MODES_BYTES;
	if (command->has_modes)
		memcpy(command->modes, last[TAG_MODES].value, TERMINAL_MODES_BYTES);
}

static void read_numbers(struct command *command, const struct field last[TAG_COUNT])
{
	uint64_t nice = number(&last[TAG_NICE], UINT64_MAX);
	command->umask = number(&last[TAG_UMASK], UMASK_DEFAULT) & 0777;
	command->has_nice = nice < 2 * NICE_ORIGIN;
	command->nice = command->has_nice ? (int)nice - NICE_ORIGIN : 0;
	uint64_t guest_nice = number(&last[TAG_GUEST_NICE], UINT64_MAX);
	command->guest_nice = guest_nice < NICE_ORIGIN ? (int)guest_nice : -1;
	command->timeout_ms = number(&last[TAG_TIMEOUT_MS], 0);
	command->keeps_output = number(&last[TAG_KEEP_OUTPUT], 0) == 1;
	command->ignored_signals = number(&last[TAG_IGNORED_SIGNALS], 0);
	command->is_coherent = last[TAG_COHERENCE_MS].length == NUMBER_BYTES;
	command->is_coherent_on_network = last[TAG_COHERENCE_ON_NETWORK_MS].length == NUMBER_BYTES;
	command->coherence_ms =
		number(&last[TAG_COHERENCE_MS], number(&last[TAG_COHERENCE_ON_NETWORK_MS], 0));
	command->directory_inode = number(&last[TAG_DIRECTORY_INODE], 0);
	command->proof = number(&last[TAG_PROOF], NO_PROOF);
	command->memory_limit = number(&last[TAG_MEMORY_LIMIT], 0);
	command->view = number(&last[TAG_VIEW], 0);
	command->is_search = number(&last[TAG_SEARCH], 0) == 1;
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
	size_t counts[TAG_COUNT] = {0};
	struct field last[TAG_COUNT] = {0};
	if (!look_through(bytes, length, counts, last))
		return "a field runs past the end of its frame";
	*command = (struct command){0};
	read_descriptors(command, last);
	read_numbers(command, last);
	/* Enough memory for all texts: a field's header is longer than the NUL that each text gets. */
	command->memory = allocate(length, 1);
	command->arguments = allocate(counts[TAG_ARGUMENT] + 1, sizeof(char *));
	command->variables = allocate(counts[TAG_VARIABLE] + counts[TAG_OWN_VARIABLE] + 1, sizeof(char *));
	command->gpus = allocate(counts[TAG_GPU], sizeof(char *));
	command->known_files = allocate(counts[TAG_KNOWN_FILE], sizeof(struct file_report));
	read_groups(command, &last[TAG_GROUPS]);

	struct texts texts = {.next = command->memory};
	struct reader reader = {bytes, length, false};
	struct field field;
	while (read_field(&reader, &field))
		read_repeated(command, &texts, &field);

	const char *reason = NULL;
	if (texts.arguments == 0)
		reason = "a command without arguments";
	else if (command->directory == NULL || command->directory[0] != '/')
		reason = "a command whose directory is not an absolute path";
	else if (texts.has_nul)
		reason = "an argument with a NUL byte";
	if (reason != NULL)
		command_free(command);
	return reason;
}

void command_free(struct command *command)
{
	free(command->arguments);
	free(command->variables);
	free(command->known_files);
	free(command->gpus);
	free(command->groups);
	free(command->memory);
}
