/* Transfers FUSE messages, and translates between a connection's request IDs and the global ones. */
#include "fuse-device.h"

#include <limits.h>
#include <sys/uio.h>
#include <unistd.h>

#include "clock.h"
#include "foreign-inodes.h"
#include "memory.h"

/*
 * The size of the part of a request that is copied for inspection. It covers the header, a fixed structure and two
 * names of FUSE's maximum length.
 */
enum { INSPECTED_BYTES_MAX = 256 + 2 * PATH_MAX };

bool kernel_receive(const struct connection *connection, void *bytes, size_t capacity)
{
	struct fuse_in_header *request = bytes;
	if (read(connection->device, bytes, capacity) < 0)
		return false;
	request->unique |= connection->request_bits;
	if (request->opcode == FUSE_INTERRUPT)
		((struct fuse_interrupt_in *)(request + 1))->unique |= connection->request_bits;
	return true;
}

void inspect_request(struct connection *connection, const struct fuse_in_header *request)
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
	map_put(&connection->inspected_requests, request->unique, copy_bytes(request, length));
}

void kernel_send(const struct connection *connection, struct fuse_out_header header, const void *body)
{
	header.unique &= ~connection->request_bits;
	struct iovec parts[] = {{&header, sizeof header}, {(void *)body, header.len - sizeof header}};
	if (writev(connection->device, parts, 2) < 0) {
		/* The requesting process was killed. */
	}
}

struct fuse_out_header make_response_header(const struct fuse_in_header *request, int error, size_t length)
{
	return (struct fuse_out_header){(uint32_t)(sizeof(struct fuse_out_header) + length), -error,
	                                request->unique};
}
