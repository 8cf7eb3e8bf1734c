/* Refuses the changes of fenced commands, and releases their handles and locks. It needs no help from the node. */
#include "fence.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "clock.h"
#include "journal.h"

enum { EXIT_TIMEOUT_MS = 1000 };

void fence_command(struct server *server, struct command *command, bool keeps_files)
{
	command->fence = keeps_files ? FENCE_KEEPING_FILES : FENCE_CLOSING_FILES;
	if (is_fence_complete(command))
		return;
	pthread_mutex_lock(&server->lock);
	for (size_t i = 0; i < server->filesystem_count; i += 1) {
		struct filesystem *fs = server->filesystems[i];
		fs->has_new_fence = fs->is_used;
		if (fs->is_used)
			wake_worker(fs);
	}
	pthread_cond_broadcast(&server->can_send);
	pthread_mutex_unlock(&server->lock);
}

bool is_fence_complete(const struct command *command)
{
	/* The order matters, because a change in progress may add a handle or a lock. */
	return command->change_count == 0 && command->handle_count == 0 && command->lock_count == 0;
}

void fence_all_commands(struct server *server)
{
	int64_t deadline_ms = now_ms() + EXIT_TIMEOUT_MS;
	struct pollfd wakeup = {.fd = server->wakeup, .events = POLLIN};
	struct command *each;
	/* Only the main thread changes the table of commands. */
	for (size_t cursor = 0; (each = map_next(&server->commands, &cursor)) != NULL;)
		if (each->is_running)
			fence_command(server, each, false);
	for (size_t cursor = 0; (each = map_next(&server->commands, &cursor)) != NULL;)
		while (each->is_running && !is_fence_complete(each) &&
		       poll(&wakeup, 1, ms_until(deadline_ms)) > 0)
			eventfd_read(server->wakeup, &(eventfd_t){0});
	for (size_t cursor = 0; (each = map_next(&server->commands, &cursor)) != NULL;)
		if (is_fence_complete(each))
			report_journal(server, each);
}

/* Returns true if the request neither changes a file nor takes a lock. */
static bool is_harmless(const struct request *request)
{
	uint32_t opcode = request->header->opcode;
	if (opcode == FUSE_OPEN)
		return (((const struct fuse_open_in *)request->in)->flags & (O_ACCMODE | O_TRUNC)) ==
		       O_RDONLY;
	return is_closing(opcode) || is_query(opcode);
}

/* Makes the node drop the data that it has cached for writes that will never be performed. */
static void drop_refused_data(struct filesystem *fs, struct inode *inode)
{
	inode->is_cached_remotely = true;
	invalidate_inode(fs, inode);
}

static int refuse_write(struct filesystem *fs, struct request *request)
{
	const struct fuse_write_in *in = request->in;
	drop_refused_data(fs, request->inode);
	if (in->write_flags & WRITE_BEHIND_FLAG)
		return NO_RESPONSE;
	if (!(in->write_flags & FUSE_WRITE_CACHE))
		return EIO;
	/* The kernel would report a failed write-back to whichever command closes the file next. */
	struct fuse_write_out *out = init_response(request, sizeof *out);
	out->size = in->size;
	return 0;
}

/* Nothing changes through the system mount, even in a working directory. */
static int refuse_system_change(struct filesystem *fs, struct request *request)
{
	if (request->header->opcode == FUSE_WRITE)
		drop_refused_data(fs, request->inode);
	return EROFS;
}

int run_unless_fenced(struct filesystem *fs, struct request *request, request_handler *handler)
{
	struct command *command = request->command;
	if (is_harmless(request))
		return handler(fs, request);
	if (fs->is_system_mount && (is_change_request(request) || request->header->opcode == OPCODE_TMPFILE))
		return refuse_system_change(fs, request);
	if (!begin_change(fs->server, command, request->header))
		return request->header->opcode == FUSE_WRITE ? refuse_write(fs, request) : EIO;
	int result = run_with_journal(fs, request, handler);
	end_change(fs->server, command);
	return result;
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

/* The handle itself remains, because a process that has daemonized may use it, which reopens the file. */
static void release_handle(struct filesystem *fs, struct handle *handle)
{
	report_open_file(fs, handle);
	/* This comes first, so that the node acknowledges no write after it has dropped the file's data. */
	send_message(fs->server, MESSAGE_WRITE_FAILED, &handle->id, sizeof handle->id, NULL, 0);
	if (handle->command->fence == FENCE_CLOSING_FILES) {
		open_inode(fs, handle->inode);
		close_handle_descriptor(fs, handle);
	}
	drop_refused_data(fs, handle->inode);
	disown_handle(fs->server, &handle->command);
}

void release_fenced_files(struct filesystem *fs)
{
	if (!fs->has_new_fence || !atomic_exchange(&fs->has_new_fence, false))
		return;
	size_t cursor = 0;
	for (struct handle *each; (each = map_next(&fs->handles, &cursor)) != NULL;)
		if (each->command->fence != FENCE_NONE)
			release_handle(fs, each);
	release_fenced_locks(fs);
	release_fenced_directories(fs);
	wake_main_thread(fs->server);
}
