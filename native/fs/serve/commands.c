/* Keeps the table of running commands, and sends their messages to the agent. */
#include "commands.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "handles.h"
#include "memory.h"

void begin_command(struct server *server, uint32_t id)
{
	struct command *command = allocate(1, sizeof *command);
	*command = (struct command){.id = id, .reference_count = 1, .is_running = id != 0};
	pthread_mutex_lock(&server->lock);
	struct command *previous = map_get(&server->commands, id);
	map_put(&server->commands, id, command);
	pthread_mutex_unlock(&server->lock);
	release_command(previous);
}

void end_command(struct server *server, uint32_t id)
{
	pthread_mutex_lock(&server->lock);
	struct command *command = id == 0 ? NULL : map_get(&server->commands, id);
	if (command != NULL)
		map_put(&server->commands, id, NULL);
	pthread_mutex_unlock(&server->lock);
	if (command == NULL)
		return;
	report_lost_writes(server, command);
	command->is_running = false;
	release_command(command);
}

struct command *acquire_command(struct server *server, uint32_t id)
{
	pthread_mutex_lock(&server->lock);
	struct command *command = map_get(&server->commands, id);
	if (command == NULL)
		command = map_get(&server->commands, 0);
	command->reference_count += 1;
	pthread_mutex_unlock(&server->lock);
	return command;
}

void release_command(struct command *command)
{
	if (command == NULL || --command->reference_count > 0)
		return;
	for (struct pending_writes *each = command->pending_writes, *next; each != NULL; each = next) {
		next = each->next;
		free(each);
	}
	free(command);
}

__attribute__((format(printf, 3, 0))) static void send_event(const struct command *command, const char *kind,
                                                             const char *format, va_list arguments)
{
	char text[PATH_MAX + 512];
	vsnprintf(text, sizeof text, format, arguments);
	if (command->is_running)
		send_to_agent(0, "%s %u %s", kind, command->id, text);
}

void notify_command(const struct command *command, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	send_event(command, "notice", format, arguments);
	va_end(arguments);
}

void fail_command(const struct command *command, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	send_event(command, "failure", format, arguments);
	va_end(arguments);
}
