/* Grows and compacts the FIFO byte buffer. */
#include "buffer.h"

#include <stdlib.h>
#include <string.h>

#include "memory.h"

/* The largest capacity that an empty buffer retains. A larger one frees its memory when it becomes empty. */
enum { RETAINED_BYTES_MAX = 1024 * 1024 };

size_t buffer_length(const struct buffer *buffer)
{
	return buffer->end - buffer->start;
}

const uint8_t *buffer_front(const struct buffer *buffer)
{
	/* C does not allow adding even 0 to a null pointer. */
	return buffer->bytes == NULL ? NULL : buffer->bytes + buffer->start;
}

uint8_t *buffer_reserve(struct buffer *buffer, size_t length)
{
	size_t queued = buffer_length(buffer);
	if (buffer->capacity - buffer->end >= length && buffer->bytes != NULL)
		return buffer->bytes + buffer->end;
	if (buffer->start > 0) {
		memmove(buffer->bytes, buffer->bytes + buffer->start, queued);
		buffer->start = 0;
		buffer->end = queued;
	}
	if (buffer->capacity - queued < length || buffer->bytes == NULL) {
		size_t doubled = buffer->capacity * 2;
		buffer->capacity = queued + length > doubled ? queued + length : doubled;
		buffer->bytes = reallocate(buffer->bytes, buffer->capacity, 1);
	}
	return buffer->bytes + buffer->end;
}

void buffer_commit(struct buffer *buffer, size_t length)
{
	buffer->end += length;
}

void buffer_append(struct buffer *buffer, const void *bytes, size_t length)
{
	if (length == 0)
		return;
	memcpy(buffer_reserve(buffer, length), bytes, length);
	buffer_commit(buffer, length);
}

void buffer_consume(struct buffer *buffer, size_t length)
{
	buffer->start += length;
	if (buffer->start < buffer->end)
		return;
	buffer->start = buffer->end = 0;
	if (buffer->capacity > RETAINED_BYTES_MAX)
		buffer_free(buffer);
}

void buffer_free(struct buffer *buffer)
{
	free(buffer->bytes);
	*buffer = (struct buffer){0};
}
