/*
 * Delivers responses to the kernel, whether they come from the file server or from a cache. Each layer that tracks
 * responses sees them on the way. The late response to an abandoned request is undone instead (pending-requests.h).
 *
 * A request is abandoned when its process is being killed: it fails early, so that the process can exit during an
 * outage.
 */
#include "responses.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "clock.h"
#include "memory.h"
#include "node/cache/repeated-lookups.h"
#include "node/kernel/foreign-inodes.h"
#include "node/kernel/fuse-device.h"
#include "node/namespace/submounts.h"
#include "node/requests/server-link.h"

static void deliver_delayed(void *fs, void *data)
{
	const struct fuse_out_header *response = data;
	deliver_response(fs, response, response + 1);
}

/* Returns a task that delivers a copy of the response. */
static struct task make_delivery(struct remote_fs *fs, const struct fuse_out_header *response)
{
	void *copy = copy_bytes(response, response->len);
	return (struct task){.complete = deliver_delayed, .context = fs, .data = copy};
}

/* Returns true if the response will be delivered once the request's change has been invalidated. */
static bool defer_until_invalidated(struct remote_fs *fs, const struct fuse_in_header *request,
                                    const struct fuse_out_header *response)
{
	struct task_queue *notifier = invalidate_change(&fs->connections, request);
	if (notifier != NULL)
		task_queue_add(notifier, make_delivery(fs, response));
	return notifier != NULL;
}

static void forget_entry(struct remote_fs *fs, const struct fuse_in_header *request,
                         const struct fuse_entry_out *entry)
{
	if (entry->nodeid == 0)
		return;
	drop_pushed_attributes(&fs->inodes, entry->nodeid);
	if (is_system_mount(request) || forget_lookups(&fs->directories, entry->nodeid, 1) > 0)
		send_forget(&fs->server, entry->nodeid);
}

static void release_handle(struct remote_fs *fs, uint64_t nodeid, uint64_t id)
{
	struct handle *handle = handles_find(&fs->handles, id);
	if (handle == NULL)
		return;
	handles_remove(&fs->handles, handle);
	send_one_way(&fs->server, FUSE_RELEASE, nodeid, &(struct fuse_release_in){.fh = id},
	             sizeof(struct fuse_release_in));
}

void release_late_response(struct remote_fs *fs, const struct fuse_in_header *request, const uint8_t *body,
                           size_t length)
{
	const struct fuse_entry_out *entry = (const void *)body;
	if (request->opcode == FUSE_OPEN) {
		release_handle(fs, request->nodeid, request->unique);
	} else if (returns_entry(request->opcode) && length >= sizeof *entry) {
		release_handle(fs, entry->nodeid, request->unique);
		forget_entry(fs, request, entry);
	} else if (request->opcode == FUSE_READDIRPLUS) {
		for (struct fuse_direntplus *each = NULL; (each = next_dirent(body, length, each)) != NULL;)
			forget_entry(fs, request, &each->entry_out);
	}
}

/* Inspects a response. Returns false if the kernel must not get it, because the request has been abandoned. */
static bool finish_pending_request(struct remote_fs *fs, const struct fuse_out_header *response,
                                   const void *body)
{
	struct pending_request *request = map_get(&fs->pending.by_id, response->unique);
	if (request == NULL)
		return true;
	/* A fetch may have overtaken the request in the file server (server/session/route.c). */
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
	if (is_waiting)
		record_wait(&fs->waits, request);
	remove_pending_request(&fs->pending, request);
	return is_waiting;
}

/* Adapts the successful response to an inspected request. Returns true if it will be delivered later. */
static bool adapt_response(struct remote_fs *fs, const struct connection *connection,
                           const struct fuse_in_header *request, struct fuse_out_header *response)
{
	uint8_t *body = (uint8_t *)(response + 1);
	size_t length = response->len - sizeof *response;
	path_table_record(&fs->submounts.paths, request, body, length);
	if (is_foreign(connection, request)) {
		adapt_foreign_response(connection, request, body, length);
		return defer_until_invalidated(fs, request, response);
	}
	return defer_until_mounted(&fs->submounts, connection, request, response);
}

/* Delivers a response like deliver_response, but leaves a pending request pending. */
static void route_response(struct remote_fs *fs, const struct fuse_out_header *header, const void *body)
{
	struct connection *connection = find_request_connection(&fs->connections, header->unique);
	if (connection == NULL)
		return;
	recent_record_response(&fs->recent, header, body);
	struct create_response changed;
	body = twins_record_response(&fs->twins, header, body, &changed);
	struct fuse_open_out opened;
	body = open_files_record_response(&fs->open_files, header, body, &opened);
	struct fuse_in_header *request = map_remove(&connection->inspected_requests, header->unique);
	if (request == NULL) {
		kernel_send(connection, *header, body);
		return;
	}
	struct fuse_out_header *response = allocate(1, header->len);
	*response = *header;
	memcpy(response + 1, body, header->len - sizeof *header);
	if (header->error != 0 || !adapt_response(fs, connection, request, response))
		kernel_send(connection, *response, response + 1);
	free(response);
	free(request);
}

void deliver_response(struct remote_fs *fs, const struct fuse_out_header *header, const void *body)
{
	if (finish_pending_request(fs, header, body))
		route_response(fs, header, body);
}

void deliver_in_order(struct remote_fs *fs, enum barrier_scope scope, const struct fuse_out_header *response)
{
	/* Later invalidations on other connections can overtake the response. */
	recent_record_response(&fs->recent, response, response + 1);
	barrier_add(&fs->connections, scope, make_delivery(fs, response));
}

void kernel_respond(struct remote_fs *fs, const struct fuse_in_header *request, int error, const void *body,
                    size_t length)
{
	struct fuse_out_header header = make_response_header(request, error, length);
	deliver_response(fs, &header, body);
}

static void respond_early(struct remote_fs *fs, const struct fuse_in_header *request)
{
	struct fuse_write_out written = {0};
	/* With any other error, a LOOKUP that revalidates a directory would detach the mounts below it. */
	int error = request->opcode == FUSE_LOOKUP ? ENOMEM : EIO;
	/* The kernel would report a failed write-back to whichever command closes the file next. */
	if (request->opcode == FUSE_WRITE && is_made_by_kernel(request)) {
		written.size = ((const struct fuse_write_in *)(request + 1))->size;
		error = 0;
	}
	struct fuse_out_header header = make_response_header(request, error, error == 0 ? sizeof written : 0);
	route_response(fs, &header, &written);
}

bool make_pending(struct remote_fs *fs, const struct fuse_in_header *request, struct origin origin)
{
	bool is_pending = add_pending_request(&fs->pending, request, origin);
	if (!is_pending)
		respond_early(fs, request);
	return is_pending;
}

bool try_cancel_write(struct remote_fs *fs, uint64_t id)
{
	const struct pending_request *request = map_get(&fs->pending.by_id, id);
	if (request == NULL || request->header.opcode != FUSE_WRITE || is_made_by_kernel(&request->header))
		return false;
	struct deferred_message *message = find_deferred_request(&fs->server.wire, id);
	if (message == NULL || !is_being_killed(&fs->commands, &request->origin))
		return false;
	kernel_respond(fs, (const void *)message->body, EIO, "", 0);
	cancel_deferred_message(&fs->server.wire, message);
	return true;
}

static void abandon(struct remote_fs *fs, struct pending_request *request)
{
	struct fuse_interrupt_in in = {request->header.unique};
	mark_abandoned(&fs->pending, request);
	/* A lock that has been granted already ends when the process closes the file, as usual. */
	if (request->header.opcode == FUSE_SETLK || request->header.opcode == FUSE_SETLKW)
		send_one_way(&fs->server, FUSE_INTERRUPT, 0, &in, sizeof in);
	respond_early(fs, &request->header);
}

int abandon_due_requests(struct remote_fs *fs)
{
	for (struct pending_request *each; (each = find_killed_request(&fs->pending)) != NULL;)
		if (!try_cancel_write(fs, each->header.unique))
			abandon(fs, each);
	return fs->pending.by_id.count == 0 ? -1 : ms_until(fs->pending.check_ms);
}
