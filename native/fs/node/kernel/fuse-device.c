/* Reads requests from /dev/fuse, and routes responses and notifications to their connections (connections.h). */
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "clock.h"
#include "memory.h"
#include "node/session/mount.h"

/* Enough of a request for its names: the header, a fixed structure and two names of FUSE's maximum length. */
enum { INSPECTED_BYTES_MAX = 256 + 2 * PATH_MAX };

bool is_system_mount(const struct fuse_in_header *header)
{
	return (header->unique & SYSTEM_MOUNT_BIT) != 0;
}

bool returns_entry(uint32_t opcode)
{
	return opcode == FUSE_LOOKUP || opcode == FUSE_CREATE || opcode == OPCODE_TMPFILE ||
	       opcode == FUSE_MKNOD || opcode == FUSE_MKDIR || opcode == FUSE_SYMLINK || opcode == FUSE_LINK;
}

struct fuse_direntplus *next_dirent(const void *body, size_t length, const struct fuse_direntplus *previous)
{
	const uint8_t *at =
		previous == NULL ? body : (const uint8_t *)previous + FUSE_DIRENTPLUS_SIZE(previous);
	size_t rest = length - (size_t)(at - (const uint8_t *)body);
	struct fuse_direntplus *entry = (void *)at;
	return rest >= sizeof *entry && rest >= FUSE_DIRENTPLUS_SIZE(entry) ? entry : NULL;
}

static bool is_foreign(const struct connection *connection, const struct fuse_in_header *request)
{
	return request->nodeid != 0 && request->opcode != FUSE_FORGET &&
	       request->nodeid >> FILESYSTEM_SHIFT != connection->filesystem;
}

/* Keeps a copy of a request if its response may reveal a directory or concern a foreign inode. */
static void inspect_request(struct connection *connection, const struct fuse_in_header *request)
{
	bool is_rename = request->opcode == FUSE_RENAME || request->opcode == FUSE_RENAME2;
	if (is_rename && ((const struct fuse_rename_in *)(request + 1))->newdir != request->nodeid)
		connection->last_rename_ms = now_ms();
	if (is_foreign(connection, request))
		connection->has_foreign_inodes = true;
	else if (request->opcode != FUSE_LOOKUP && request->opcode != FUSE_READDIRPLUS &&
	         request->opcode != FUSE_MKDIR)
		return;
	size_t length = request->len < INSPECTED_BYTES_MAX ? request->len : INSPECTED_BYTES_MAX;
	map_put(&connection->inspected_requests, request->unique,
	        memcpy(allocate(1, length), request, length));
}

bool kernel_receive(struct remote_fs *fs, struct connection *connection, void *bytes, size_t capacity)
{
	struct fuse_in_header *request = bytes;
	do {
		if (read(connection->device, bytes, capacity) < 0)
			return false;
		request->unique |= connection->request_bits;
	} while (try_staging_request(fs, connection, request));
	if (request->opcode == FUSE_INTERRUPT)
		((struct fuse_interrupt_in *)(request + 1))->unique |= connection->request_bits;
	inspect_request(connection, request);
	recent_record_request(&fs->recent, request);
	/* The kernel caches no pages of a foreign inode. */
	if (connection->system_bit == 0 && !is_foreign(connection, request))
		twins_record_request(fs, request);
	return true;
}

static void write_response(const struct connection *connection, struct fuse_out_header header,
                           const void *body)
{
	header.unique &= ~connection->request_bits;
	struct iovec parts[] = {{&header, sizeof header}, {(void *)body, header.len - sizeof header}};
	if (writev(connection->device, parts, 2) < 0) {
		/* The requesting process was killed. */
	}
}

/* Adapts the successful response to an inspected request. Returns true if a notifier will deliver it. */
static bool adapt_response(struct remote_fs *fs, const struct connection *connection,
                           const struct fuse_in_header *request, struct fuse_out_header *response)
{
	uint8_t *body = (uint8_t *)(response + 1);
	size_t length = response->len - sizeof *response;
	path_table_record(&fs->paths, request, body, length);
	if (is_foreign(connection, request)) {
		adapt_foreign_response(connection, request, body, length);
		return defer_until_invalidated(fs, request, response);
	}
	if (request->opcode == FUSE_READDIRPLUS) {
		/* Without attributes, the kernel looks a mount point up. */
		for (struct fuse_direntplus *each = NULL; (each = next_dirent(body, length, each)) != NULL;)
			if (is_mount_point(&each->entry_out))
				each->entry_out = (struct fuse_entry_out){0};
		return false;
	}
	/* The mounter may be waiting for this thread, whose path crosses only mounts that exist already. */
	return response->len == sizeof(struct lookup_response) &&
	       request->pid != fs->in_place_mounter.thread_id &&
	       defer_until_mounted(fs, connection, request->nodeid, (const void *)response);
}

static void route_response(struct remote_fs *fs, const struct fuse_out_header *header, const void *body)
{
	struct connection *connection = find_request_connection(fs, header->unique);
	if (connection == NULL)
		return;
	recent_record_response(&fs->recent, header, body);
	struct create_response changed;
	body = twins_record_response(fs, header, body, &changed);
	struct fuse_in_header *request = map_remove(&connection->inspected_requests, header->unique);
	if (request == NULL) {
		write_response(connection, *header, body);
		return;
	}
	struct fuse_out_header *response = allocate(1, header->len);
	*response = *header;
	memcpy(response + 1, body, header->len - sizeof *header);
	if (header->error != 0 || !adapt_response(fs, connection, request, response))
		write_response(connection, *response, response + 1);
	free(response);
	free(request);
}

void kernel_send(struct remote_fs *fs, const void *bytes, size_t length)
{
	const struct fuse_out_header *header = bytes;
	if (length >= sizeof *header && length == header->len &&
	    finish_pending_request(fs, header, header + 1))
		route_response(fs, header, header + 1);
}

void kernel_respond(struct remote_fs *fs, const struct fuse_in_header *request, int error, const void *body,
                    size_t length)
{
	struct fuse_out_header header = {(uint32_t)(sizeof header + length), -error, request->unique};
	if (finish_pending_request(fs, &header, body))
		route_response(fs, &header, body);
}

void kernel_respond_early(struct remote_fs *fs, const struct fuse_in_header *request, int error,
                          const void *body, size_t length)
{
	struct fuse_out_header header = {(uint32_t)(sizeof header + length), -error, request->unique};
	route_response(fs, &header, body);
}

void kernel_invalidate(const struct remote_fs *fs, const struct fuse_out_header *notification, size_t length)
{
	/* Both kinds of invalidation start with a nodeid. */
	uint64_t filesystem = *(const uint64_t *)(notification + 1) >> FILESYSTEM_SHIFT;
	bool is_content = notification->error == FUSE_NOTIFY_INVAL_INODE;
	for (size_t i = 0; i < fs->connections.count; i += 1) {
		struct connection *each = fs->connections.all[i];
		/* Only system mounts cache foreign inodes. */
		if (each->filesystem == filesystem || (each->has_foreign_inodes && each->system_bit != 0))
			notifier_add(is_content ? &each->content_notifier : &each->dentry_notifier,
			             NOTIFICATION_FOR_KERNEL, notification, length);
	}
	if (is_content)
		repeat_overtaking_invalidation(fs, notification, length);
}
