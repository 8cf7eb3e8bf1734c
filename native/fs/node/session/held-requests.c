/* Keeps the list of held requests, oldest first. */
#include "held-requests.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "clock.h"
#include "memory.h"
#include "node/kernel/fuse-messages.h"
#include "responses.h"

struct held_request {
	struct held_request *next;
	struct fuse_in_header *header;
	struct origin origin;
	/* The flush to wait for, or 0 if the request only follows another. */
	uint64_t flush;
	int64_t check_ms;
};

/*
 * Returns true if the request may destroy existing data. A handle that has started with an empty file can only
 * destroy its own data.
 */
static bool is_destructive(const struct handles *handles, const struct fuse_in_header *header)
{
	const struct fuse_write_in *write = (const void *)(header + 1);
	const struct fuse_setattr_in *attributes = (const void *)(header + 1);
	uint32_t opcode = header->opcode;
	if (!changes_content(header))
		return opcode == FUSE_UNLINK || opcode == FUSE_RMDIR || opcode == FUSE_RENAME ||
		       opcode == FUSE_RENAME2;
	if (is_made_by_kernel(header) || (opcode == FUSE_WRITE && write->flags & O_APPEND))
		return false;
	const struct handle *handle = opcode == FUSE_SETATTR ? handles_find(handles, attributes->fh)
	                                                     : handles_find_for_request(handles, header);
	return handle == NULL || !handle->was_empty;
}

/*
 * Returns true if a READ or WRITE must wait behind a held WRITE of its file. The reads and writes of one file keep
 * their order, as in server-link.c.
 */
static bool follows_held_write(const struct held_request *each, const struct fuse_in_header *header)
{
	for (; each != NULL && each->header != header; each = each->next)
		if (each->header->opcode == FUSE_WRITE && each->header->nodeid == header->nodeid)
			return header->opcode == FUSE_READ || header->opcode == FUSE_WRITE;
	return false;
}

bool try_hold_request(struct remote_fs *fs, const struct fuse_in_header *header)
{
	bool needs_flush = is_destructive(&fs->handles, header);
	bool must_follow = follows_held_write(fs->held_requests, header);
	/* The command may have started since the last poll. */
	if (needs_flush)
		receive_flush_results(&fs->flushes);
	if (!must_follow && (!needs_flush || fs->flushes.commands.count == 0))
		return false;
	struct origin origin = find_origin(&fs->commands, (pid_t)header->pid);
	struct redirected_command *command =
		needs_flush ? map_get(&fs->flushes.commands, origin.command) : NULL;
	if (!must_follow && command == NULL)
		return false;
	struct held_request **link = &fs->held_requests,
			    request = {
				    .header = copy_bytes(header, header->len),
				    .origin = origin,
				    .flush = command == NULL ? 0 : request_flush(command),
				    .check_ms = is_made_by_kernel(header) ? NEVER : now_ms() + KILL_CHECK_MS,
			    };
	while (*link != NULL)
		link = &(*link)->next;
	*link = copy_bytes(&request, sizeof request);
	return true;
}

/* Returns 0 if the request may run, EAGAIN if it must wait, or its error. */
static int check_request(struct remote_fs *fs, struct held_request *request)
{
	const struct redirected_command *command = map_get(&fs->flushes.commands, request->origin.command);
	if (command != NULL && request->flush != 0 && command->has_lost_output)
		return EIO;
	if ((command == NULL || command->completed_flush >= request->flush) &&
	    !follows_held_write(fs->held_requests, request->header))
		return 0;
	if (now_ms() < request->check_ms)
		return EAGAIN;
	request->check_ms = now_ms() + KILL_CHECK_MS;
	return is_being_killed(&fs->commands, &request->origin) ? EIO : EAGAIN;
}

struct fuse_in_header *release_held_request(struct remote_fs *fs)
{
	for (struct held_request **link = &fs->held_requests, *each; (each = *link) != NULL;) {
		struct fuse_in_header *header = each->header;
		int error = check_request(fs, each);
		if (error == EAGAIN) {
			link = &each->next;
			continue;
		}
		*link = each->next;
		free(each);
		if (error == 0)
			return header;
		kernel_respond(fs, header, error, "", 0);
		free(header);
	}
	return NULL;
}
