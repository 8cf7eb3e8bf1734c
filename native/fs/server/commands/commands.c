/*
 * Keeps the table of running commands, and sends their messages to the agent.
 * Sets fences, and counts the changes in progress that a fence must wait for. It needs no help from the node.
 */
#include "commands.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "descriptors.h"
#include "memory.h"
#include "server/protocol/control.generated.h"
#include "server/runtime/mailbox.h"
#include "server/runtime/output.h"
#include "wire/wire.h"

/* The placeholders for all fenced commands that have ended, whose requests may arrive at any later time. */
static struct command fenced_commands[] = {
	[FENCE_KEEPING_FILES] = {.reference_count = 1, .fence = FENCE_KEEPING_FILES, .client_pidfd = -1},
	[FENCE_CLOSING_FILES] = {.reference_count = 1, .fence = FENCE_CLOSING_FILES, .client_pidfd = -1},
};

void begin_command(struct command_table *commands, uint32_t id, pid_t client, bool has_journal)
{
	struct command *command = allocate(1, sizeof *command);
	*command = (struct command){.id = id, .reference_count = 1, .is_running = id != 0, .client = client};
	command->client_pidfd = client == 0 ? -1 : (int)syscall(NR_PIDFD_OPEN, client, 0);
	command->journal = has_journal ? create_journal(commands->unattributed_change_count) : NULL;
	pthread_mutex_lock(&commands->lock);
	struct command *previous = map_get(&commands->by_id, id);
	map_put(&commands->by_id, id, command);
	pthread_mutex_unlock(&commands->lock);
	release_command(previous);
}

struct command *remove_command(struct command_table *commands, uint32_t id)
{
	pthread_mutex_lock(&commands->lock);
	struct command *command = id == 0 ? NULL : map_get(&commands->by_id, id);
	bool is_fenced = command != NULL && command->fence != FENCE_NONE;
	if (is_fenced)
		fenced_commands[command->fence].reference_count += 1;
	if (command != NULL)
		map_put(&commands->by_id, id, is_fenced ? &fenced_commands[command->fence] : NULL);
	pthread_mutex_unlock(&commands->lock);
	return command;
}

struct command *acquire_command(struct command_table *commands, uint32_t id)
{
	pthread_mutex_lock(&commands->lock);
	struct command *command = map_get(&commands->by_id, id);
	if (command == NULL)
		command = map_get(&commands->by_id, 0);
	command->reference_count += 1;
	pthread_mutex_unlock(&commands->lock);
	return command;
}

bool is_command_active(struct command_table *commands, uint32_t id)
{
	struct command *command = acquire_command(commands, id);
	bool is_active = command->id == id && !command->has_exited;
	release_command(command);
	return is_active;
}

void release_command(struct command *command)
{
	if (command == NULL || --command->reference_count > 0)
		return;
	for (struct pending_writes *each = command->pending_writes, *next; each != NULL; each = next) {
		next = each->next;
		free(each);
	}
	close_descriptor(&command->client_pidfd);
	free_journal(command->journal);
	free(command);
}

struct command *attach_handle(struct command *command)
{
	command->reference_count += 1;
	command->handle_count += 1;
	return command;
}

void detach_handle(struct server *server, struct command *command)
{
	if (--command->handle_count == 0 && server->has_barriers)
		wake_main_thread(server);
	release_command(command);
}

void disown_handle(struct command_table *commands, struct command **owner)
{
	(*owner)->handle_count -= 1;
	release_command(*owner);
	*owner = acquire_command(commands, 0);
	(*owner)->handle_count += 1;
}

/* Returns true if the command is running although its dsh process has exited, which the agent may not know yet. */
static bool has_client_exited(const struct command *command)
{
	if (command->client == 0)
		return false;
	/* Without a pidfd, as before Linux 5.3, the exit shows only once the process has been reaped. */
	bool has_exited = command->client_pidfd < 0
	                          ? getsid(command->client) < 0 && errno == ESRCH
	                          : poll(&(struct pollfd){command->client_pidfd, POLLIN, 0}, 1, 0) > 0;
	/* This is tested last, because a client exits normally as soon as its command has ended. */
	return has_exited && command->is_running;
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
	send_event(command, EVENT_NOTICE, format, arguments);
	va_end(arguments);
}

void fail_command(const struct command *command, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	send_event(command, EVENT_FAILURE, format, arguments);
	va_end(arguments);
}

void fence_command(struct server *server, struct command *command, bool keeps_files)
{
	command->fence = keeps_files ? FENCE_KEEPING_FILES : FENCE_CLOSING_FILES;
	if (!is_fence_complete(command))
		interrupt_workers(server);
}

bool is_fence_complete(const struct command *command)
{
	/* The order matters, because a change in progress may add a handle or a lock. */
	return command->change_count == 0 && command->handle_count == 0 && command->lock_count == 0;
}

bool begin_change(struct server *server, struct command *command, const struct fuse_in_header *header)
{
	/* Counting comes first, so that either this thread sees the fence, or the main thread sees the change. */
	command->change_count += 1;
	enum fence fence = command->fence;
	if (fence == FENCE_NONE ? !has_client_exited(command)
	                        : fence == FENCE_KEEPING_FILES && header->pid & DAEMON_BIT)
		return true;
	end_change(server, command);
	return false;
}

void end_change(struct server *server, struct command *command)
{
	if (--command->change_count == 0 && command->fence != FENCE_NONE)
		wake_main_thread(server);
}

void report_side_effect(const struct command *command, const char *event)
{
	if (command->journal != NULL && !atomic_exchange(&command->journal->has_side_effect, true))
		send_to_agent(0, "%s %u ", event, command->id);
}

void report_traffic(struct command_table *commands, const struct command_waits *waits)
{
	struct command *command = acquire_command(commands, waits->command);
	if (command->is_running) {
		uintmax_t sent_bytes = atomic_exchange(&command->sent_bytes, 0);
		uintmax_t received_bytes = atomic_exchange(&command->received_bytes, 0);
		send_to_agent(0, EVENT_TRAFFIC " %u %u %u %u %ju %ju", command->id, waits->round_trip_count,
		              waits->read_ms, waits->change_ms, sent_bytes, received_bytes);
	}
	release_command(command);
}
