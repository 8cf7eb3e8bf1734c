/* Sets fences, and counts the changes in progress that a fence must wait for. It needs no help from the node. */
#include "fence.h"

#include "server/runtime/mailbox.h"
#include "wire/wire.h"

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
