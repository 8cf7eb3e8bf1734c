/* Decodes a START frame, and makes its fields consistent with each other. */
#include "command.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "environment.h"
#include "node-login.h"

/*
 * Resolves contradictions between the fields about the standard streams. The order of precedence is: closed,
 * /dev/null, a terminal, the others.
 */
static void reconcile_standard_streams(struct command *command)
{
	/* An inherited stdin needs no standard stream. */
	for (size_t i = 0; i < command->inherited_count; i += 1)
		if (command->inherited[i].number == STDIN_FILENO)
			command->null_devices |= 1 << STDIN_FILENO;
	command->null_devices &= ~command->closed;
	command->terminals &= ~(command->closed | command->null_devices);
	int non_pipes = command->closed | command->null_devices | command->terminals;
	command->has_merged_output &= (non_pipes & (1 << STDOUT_FILENO | 1 << STDERR_FILENO)) == 0;
	command->has_input_file &= (non_pipes & 1 << STDIN_FILENO) == 0;
	command->input_file.mode &= 0777;
	command->input_file.flags &= O_ACCMODE | O_APPEND;
	command->has_modes = command->modes.length == TERMINAL_MODES_BYTES;
}

static void drop_invalid_descriptors(struct command *command)
{
	size_t count = 0;
	for (size_t i = 0; i < command->inherited_count && count < INHERITED_MAX; i += 1) {
		struct inherited each = command->inherited[i];
		each.directions &= INHERITED_INPUT | INHERITED_OUTPUT;
		each.access_mode &= O_ACCMODE;
		if (each.number == STDIN_FILENO || (each.number >= STREAM_COUNT && each.number <= INT_MAX))
			command->inherited[count++] = each;
	}
	command->inherited_count = count;
}

static void apply_environment_overrides(struct command *command)
{
	size_t capacity = command->environment_count + command->environment_override_count + 1;
	char **environment = arena_allocate(&command->arena, capacity, sizeof(char *));
	command->environment =
		memcpy(environment, command->environment, command->environment_count * sizeof(char *));
	for (char **override = command->environment_overrides; *override != NULL; override += 1) {
		char **slot = environment;
		while (*slot != NULL && !has_same_variable_name(*slot, *override))
			slot += 1;
		command->environment_count += *slot == NULL ? 1 : 0;
		*slot = *override;
	}
}

const char *command_decode(const uint8_t *bytes, size_t length, struct command *command)
{
	*command = (struct command){0};
	struct field_reader reader;
	if (!field_reader_init(&reader, bytes, length, &command->arena))
		return "a field runs past the end of its frame";
	read_command_fields(&reader, command);
	if (command->argument_count == 0)
		return "a command without arguments";
	if (command->directory == NULL || command->directory[0] != '/')
		return "a command whose directory is not an absolute path";
	if (reader.has_embedded_nul)
		return "an argument with a NUL byte";
	drop_invalid_descriptors(command);
	reconcile_standard_streams(command);
	apply_environment_overrides(command);
	if (!command->has_coherence_ms)
		command->coherence_ms = command->coherence_on_network_ms;
	if (command->uses_node_login)
		adopt_node_login(command);
	return NULL;
}

void command_free(struct command *command)
{
	arena_free(&command->arena);
}
