/* Frames the messages of the file forwarding protocol, and receives them. fair-queue.c writes them out. */
#include "wire.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"

enum {
	READ_BYTES = 256 * 1024,
	/*
	 * The amount of unsent data above which a connection is congested. It exceeds the reads that a kernel
	 * normally has pending, plus an invalidation for each name that it caches.
	 */
	UNSENT_BYTES_MAX = 64 * 1024 * 1024,
};

struct fuse_open_out make_open_response(uint64_t request_id, uint32_t flags)
{
	/*
	 * FOPEN_NOFLUSH saves a FLUSH on each close of a read-only handle. The kernel then reports only the last
	 * close, as a RELEASE, so the handle's locks must be dropped at that point.
	 */
	bool is_read_only = (flags & O_ACCMODE) == O_RDONLY;
	return (struct fuse_open_out){.fh = request_id,
	                              .open_flags = FOPEN_KEEP_CACHE | (is_read_only ? FOPEN_NOFLUSH : 0)};
}

size_t get_listed_entry_size(const struct listed_entry *entry)
{
	return FUSE_DIRENT_ALIGN(sizeof *entry + entry->name_length + entry->target_length + 2);
}

bool is_query(uint32_t opcode)
{
	switch (opcode) {
	case FUSE_LOOKUP:
	case FUSE_GETATTR:
	case FUSE_READLINK:
	case FUSE_READ:
	case OPCODE_FETCH:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
	case OPCODE_LIST:
	case FUSE_LSEEK:
	case FUSE_STATFS:
	case FUSE_GETXATTR:
	case FUSE_LISTXATTR:
		return true;
	default:
		return false;
	}
}

bool may_have_lineage(uint32_t opcode)
{
	return opcode == FUSE_CREATE || opcode == FUSE_MKNOD || opcode == FUSE_MKDIR ||
	       opcode == FUSE_SYMLINK || opcode == FUSE_LINK || opcode == FUSE_RENAME ||
	       opcode == FUSE_RENAME2 || opcode == FUSE_UNLINK || opcode == FUSE_RMDIR ||
	       opcode == FUSE_OPEN || opcode == FUSE_SETATTR || opcode == FUSE_SETXATTR ||
	       opcode == FUSE_REMOVEXATTR;
}

static size_t padded_length(size_t length)
{
	return (length + 7) & ~(size_t)7;
}

void wire_send(struct wire *wire, enum message_type type, const void *header, size_t header_length,
               const void *rest, size_t rest_length)
{
	struct message message = {(uint32_t)(header_length + rest_length), type};
	buffer_append(&wire->queued, &message, sizeof message);
	buffer_append(&wire->queued, header, header_length);
	buffer_append(&wire->queued, rest, rest_length);
	buffer_append(&wire->queued, &(uint64_t){0}, padded_length(message.length) - message.length);
}

void wire_extend(struct wire *wire, struct message *last, const void *bytes, size_t length)
{
	wire->queued.end -= padded_length(last->length) - last->length;
	size_t total_length = last->length += (uint32_t)length;
	buffer_append(&wire->queued, bytes, length);
	buffer_append(&wire->queued, &(uint64_t){0}, padded_length(total_length) - total_length);
}

bool wire_is_congested(const struct wire *wire)
{
	return buffer_length(&wire->queued) + wire->deferred.bytes > UNSENT_BYTES_MAX;
}

bool wire_fill(struct wire *wire)
{
	ssize_t length = read(wire->input, buffer_reserve(&wire->received, READ_BYTES), READ_BYTES);
	if (length > 0)
		buffer_commit(&wire->received, (size_t)length);
	return length > 0 || (length < 0 && (errno == EAGAIN || errno == EINTR));
}

/* Adds a fragment with `length` bytes of data to its message. Returns false if it does not fit there. */
static bool add_fragment(struct incomplete_message *message, const struct fragment *fragment, size_t length)
{
	size_t end = fragment->offset + length;
	if (length == 0 || fragment->length > MESSAGE_BYTES_LIMIT)
		return false;
	if (end == fragment->length) {
		free(message->body);
		*message = (struct incomplete_message){
			{fragment->length, fragment->type}, end, reallocate(NULL, end, 1)};
	}
	if (end != message->missing_bytes)
		return false;
	memcpy(message->body + fragment->offset, fragment + 1, length);
	message->missing_bytes = fragment->offset;
	return true;
}

static bool dispatch_fragment(struct wire *wire, const struct fragment *fragment, size_t length,
                              message_handler *handle, void *receiver)
{
	if (length < sizeof *fragment || fragment->flow >= FLOWS_MAX)
		return false;
	struct incomplete_message *message = &wire->incomplete[fragment->flow];
	if (!add_fragment(message, fragment, length - sizeof *fragment))
		return false;
	if (message->missing_bytes > 0)
		return true;
	bool is_valid = handle(receiver, &message->header, message->body);
	free(message->body);
	message->body = NULL;
	return is_valid;
}

bool wire_dispatch(struct wire *wire, message_handler *handle, void *receiver)
{
	for (;;) {
		size_t length = buffer_length(&wire->received);
		const struct message *message = (const void *)buffer_front(&wire->received);
		if (length < sizeof *message)
			return true;
		if (message->length > MESSAGE_BYTES_LIMIT)
			return false;
		size_t total_length = sizeof *message + padded_length(message->length);
		if (length < total_length)
			return true;
		const void *body = message + 1;
		if (message->type == MESSAGE_FRAGMENT
		            ? !dispatch_fragment(wire, body, message->length, handle, receiver)
		            : !handle(receiver, message, body))
			return false;
		buffer_consume(&wire->received, total_length);
	}
}
