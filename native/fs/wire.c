/* Frames, buffers and transfers the messages of the file forwarding protocol. */
#include "wire.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* Headers before Linux 5.16 lack this flag, and those kernels ignore it. */
#ifndef FOPEN_NOFLUSH
#define FOPEN_NOFLUSH (1 << 5)
#endif

enum { READ_BYTES = 256 * 1024 };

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

bool wire_is_congested(const struct wire *wire)
{
	return buffer_length(&wire->queued) > 8 * DATA_BYTES_MAX;
}

bool wire_flush(struct wire *wire)
{
	while (buffer_length(&wire->queued) > 0) {
		ssize_t written =
			write(wire->output, buffer_front(&wire->queued), buffer_length(&wire->queued));
		if (written < 0)
			return errno == EAGAIN || errno == EINTR;
		buffer_consume(&wire->queued, (size_t)written);
	}
	return true;
}

bool wire_fill(struct wire *wire)
{
	ssize_t length = read(wire->input, buffer_reserve(&wire->received, READ_BYTES), READ_BYTES);
	if (length > 0)
		buffer_commit(&wire->received, (size_t)length);
	return length > 0 || (length < 0 && (errno == EAGAIN || errno == EINTR));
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
		if (!handle(receiver, message, message + 1))
			return false;
		buffer_consume(&wire->received, total_length);
	}
}
