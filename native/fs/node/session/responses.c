/*
 * Delivers responses to the kernel, whether they come from the file server or from a cache. Each layer that tracks
 * responses sees them on the way. The late response to an abandoned request is undone instead (pending-requests.h).
 */
#include "responses.h"

#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "node/kernel/foreign-inodes.h"
#include "node/kernel/fuse-device.h"
#include "node/namespace/path-table.h"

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

static void forget_entry(struct remote_fs *fs, const struct fuse_entry_out *entry)
{
	if (entry->nodeid == 0)
		return;
	drop_pushed_attributes(&fs->inodes, entry->nodeid);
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
		forget_entry(fs, entry);
	} else if (request->opcode == FUSE_READDIRPLUS) {
		for (struct fuse_direntplus *each = NULL; (each = next_dirent(body, length, each)) != NULL;)
			forget_entry(fs, &each->entry_out);
	}
}

/* Inspects a response. Returns false if the kernel must not get it, because the request has been abandoned. */
static bool finish_pending_request(struct remote_fs *fs, const struct fuse_out_header *response,
                                   const void *body)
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

void route_response(struct remote_fs *fs, const struct fuse_out_header *header, const void *body)
{
	struct connection *connection = find_request_connection(&fs->connections, header->unique);
	if (connection == NULL)
		return;
	recent_record_response(&fs->recent, header, body);
	struct create_response changed;
	body = twins_record_response(&fs->twins, header, body, &changed);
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
