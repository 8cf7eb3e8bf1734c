/* Runs the file server's control commands (MESSAGE_CONTROL), and reports their results. */
#include "control-commands.h"

#include <errno.h>
#include <string.h>

#include "command-registry.h"
#include "memory.h"
#include "node/kernel/barrier.h"
#include "node/namespace/mount-namespace.h"
#include "node/namespace/namespace-usage.h"

struct control_command {
	struct control_result result;
	char text[];
};

static void run_command(void *context, void *data)
{
	const struct remote_fs *fs = context;
	struct control_command *command = data;
	if (command->result.id == 0)
		command->result.error = (uint32_t)namespace_pivot_root();
	else
		command->result.error =
			(uint32_t)namespace_run_control_command(&fs->connections, command->text);
}

static void send_result(void *context, void *result)
{
	struct remote_fs *fs = context;
	wire_send(&fs->server.wire, MESSAGE_CONTROL_RESULT, result, sizeof(struct control_result), NULL, 0);
}

static void start_command(void *context, void *data)
{
	struct remote_fs *fs = context;
	struct control_command *command = data;
	uint32_t id = command->result.id;
	if (id == 0 || command->text[0] != '\0') {
		struct task task = {.run = run_command, .complete = send_result, .context = fs};
		task.data = copy_bytes(command, sizeof *command + strlen(command->text) + 1);
		task_queue_add(&fs->submounts.mounters.controller, task);
		return;
	}
	/* The empty command must not wait for a mount, which may hang on an unresponsive filesystem. */
	if (id & CONTROL_SYNC_POINT_BIT)
		publish_sync_point(fs->commands.registry, id & ~CONTROL_SYNC_POINT_BIT);
	send_result(fs, &command->result);
}

void queue_control_command(struct remote_fs *fs, uint32_t id, const char *text)
{
	/* This one runs immediately, because a hung NFS server can stall the invalidations. */
	if (strcmp(text, "unused") == 0) {
		bool is_in_use = is_namespace_in_use(&fs->connections, fs->commands.proc);
		send_result(fs, &(struct control_result){id, is_in_use ? EBUSY : 0});
		return;
	}
	if (strcmp(text, "prune") == 0)
		release_all_entries(&fs->directories);
	struct control_command *command = allocate(1, sizeof *command + strlen(text) + 1);
	command->result.id = id;
	strcpy(command->text, text);
	barrier_add(&fs->connections, BARRIER_ALL,
	            (struct task){.complete = start_command, .context = fs, .data = command});
}
