/* Tracks pending requests, and abandons those whose processes are being killed. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "clock.h"
#include "command-registry.h"
#include "memory.h"
#include "node/session/mount.h"

enum {
	/*
	 * A request is first checked at this age, so ordinary requests cost no wakeup. Polling is necessary, because the
	 * kernel sends an INTERRUPT only for the first signal, and none for a process that is already exiting.
	 */
	CHECK_INTERVAL_MS = 250,
};

static bool takes_response(uint32_t opcode)
{
	return opcode != FUSE_FORGET && opcode != FUSE_BATCH_FORGET && opcode != FUSE_INTERRUPT;
}

/* Returns true for the requests that complete what a process has done before, and so must never be dropped. */
static bool must_be_forwarded(const struct fuse_in_header *header)
{
	return header->opcode == FUSE_FLUSH || is_made_by_kernel(header);
}

static void respond_early(struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_write_in *in = (const void *)(header + 1);
	/* The kernel would report a failed write-back to whichever command closes the file next. */
	if (header->opcode == FUSE_WRITE && is_made_by_kernel(header))
		kernel_respond_early(fs, header, 0, &(struct fuse_write_out){.size = in->size},
		                     sizeof(struct fuse_write_out));
	else
		/* With any other error, a LOOKUP that revalidates a directory would detach the mounts below it. */
		kernel_respond_early(fs, header, header->opcode == FUSE_LOOKUP ? ENOMEM : EIO, "", 0);
}

bool add_pending_request(struct remote_fs *fs, const struct fuse_in_header *header, struct origin origin)
{
	struct pending_requests *pending = &fs->pending;
	if (!takes_response(header->opcode))
		return true;
	/* Once the file server has left such a request unanswered, there is no point in waiting for it again. */
	bool is_hopeless =
		map_get(&pending->abandoned_counts, origin.command) != NULL && is_being_killed(fs, &origin);
	if (is_hopeless && !must_be_forwarded(header)) {
		respond_early(fs, header);
		return false;
	}
	size_t length =
		header->opcode == FUSE_WRITE ? sizeof(struct fuse_write_in) : header->len - sizeof *header;
	struct pending_request *request = allocate(1, sizeof *request + length);
	int delay_ms = is_hopeless && header->opcode == FUSE_FLUSH ? 0 : CHECK_INTERVAL_MS;
	*request = (struct pending_request){origin, now_ms() + delay_ms, REQUEST_WAITING, *header};
	memcpy(request->body, header + 1, length);
	if (pending->by_id.count == 0 || request->check_ms < pending->check_ms)
		pending->check_ms = request->check_ms;
	map_put(&pending->by_id, header->unique, request);
	return true;
}

static void count_abandoned(struct remote_fs *fs, uint32_t command, int change)
{
	uintptr_t count = (uintptr_t)map_get(&fs->pending.abandoned_counts, command) + (uintptr_t)change;
	map_put(&fs->pending.abandoned_counts, command, (void *)count);
}

/* Returns true if the request is abandoned, and changes a file or confirms acknowledged writes. */
static bool delays_exit(const struct pending_request *request)
{
	return request->state != REQUEST_WAITING &&
	       (request->header.opcode == FUSE_FLUSH || is_change(&request->header));
}

static void publish_changes_in_flight(const struct remote_fs *fs, uint32_t command)
{
	const struct pending_request *each;
	size_t cursor = 0;
	while ((each = map_next(&fs->pending.by_id, &cursor)) != NULL &&
	       !(each->origin.command == command && delays_exit(each)))
		continue;
	set_changes_in_flight(fs->command_registry, command, each != NULL ? CHANGES_IN_FLIGHT : CHANGES_NONE);
}

bool finish_pending_request(struct remote_fs *fs, const struct fuse_out_header *response, const void *body)
{
	struct pending_request *request = map_get(&fs->pending.by_id, response->unique);
	if (request == NULL)
		return true;
	/* A fetch may have overtaken the request in the file server (server/session/request-order.c). */
	if (changes_content(&request->header))
		drop_changed_blocks(&fs->manifests, &request->header);
	if (request->state == REQUEST_ABANDONED && response->error == 0) {
		request->state = REQUEST_UNDONE;
		release_late_response(fs, &request->header, body, response->len - sizeof *response);
		/* The kernel does not know of the change. This function gets the header again after the invalidation. */
		if (defer_until_invalidated(fs, &request->header,
		                            &(struct fuse_out_header){sizeof *response, 0, response->unique}))
			return false;
	}
	bool is_waiting = request->state == REQUEST_WAITING;
	map_remove(&fs->pending.by_id, response->unique);
	if (!is_waiting) {
		count_abandoned(fs, request->origin.command, -1);
		publish_changes_in_flight(fs, request->origin.command);
	}
	free(request);
	return is_waiting;
}

static void abandon(struct remote_fs *fs, struct pending_request *request)
{
	request->state = REQUEST_ABANDONED;
	count_abandoned(fs, request->origin.command, 1);
	/* This comes first, because the response lets the process exit. */
	if (delays_exit(request))
		set_changes_in_flight(fs->command_registry, request->origin.command, CHANGES_IN_FLIGHT);
	cancel_lock_request(fs, &request->header);
	respond_early(fs, &request->header);
}

int abandon_due_requests(struct remote_fs *fs)
{
	struct pending_requests *pending = &fs->pending;
	int64_t now = now_ms();
	if (pending->by_id.count == 0 || now < pending->check_ms)
		return pending->by_id.count == 0 ? -1 : ms_until(pending->check_ms);
	pending->check_ms = now + CHECK_INTERVAL_MS;
	size_t cursor = 0;
	for (struct pending_request *each; (each = map_next(&pending->by_id, &cursor)) != NULL;) {
		if (each->state != REQUEST_WAITING || now < each->check_ms)
			continue;
		each->check_ms = pending->check_ms;
		if (!is_being_killed(fs, &each->origin))
			continue;
		/* Canceling removes the request from the table, so the iteration must start again. */
		if (try_cancel_write(fs, each->header.unique))
			cursor = 0;
		else
			abandon(fs, each);
	}
	return CHECK_INTERVAL_MS;
}

void record_blocked_filesystem(struct remote_fs *fs, uint64_t filesystem)
{
	size_t cursor = 0;
	for (const struct pending_request *each; (each = map_next(&fs->pending.by_id, &cursor)) != NULL;)
		if (delays_exit(each) && each->header.nodeid >> FILESYSTEM_SHIFT == filesystem)
			set_changes_in_flight(fs->command_registry, each->origin.command, CHANGES_BLOCKED);
}
