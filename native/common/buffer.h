/* A FIFO byte buffer. It grows on demand, and releases a large allocation once it is empty. */
#ifndef DSH_BUFFER_H
#define DSH_BUFFER_H

#include <stddef.h>
#include <stdint.h>

/* A byte buffer. A zeroed struct is an empty buffer. */
struct buffer {
	uint8_t *bytes;
	size_t capacity;
	/* The bounds of the queued bytes, which are bytes[start] to bytes[end - 1]. */
	size_t start;
	size_t end;
};

/* Returns the number of queued bytes. */
size_t buffer_length(const struct buffer *buffer);
/* Returns a pointer to the first queued byte. Any change to the buffer may invalidate it. */
const uint8_t *buffer_front(const struct buffer *buffer);
/* Returns space for `length` bytes after the queued ones. Call buffer_commit after writing to it. */
uint8_t *buffer_reserve(struct buffer *buffer, size_t length);
/* Queues the first `length` bytes of the space that buffer_reserve returned. */
void buffer_commit(struct buffer *buffer, size_t length);
/* Queues a copy of `bytes`. */
void buffer_append(struct buffer *buffer, const void *bytes, size_t length);
/* Removes `length` bytes from the front. At least that many must be queued. */
void buffer_consume(struct buffer *buffer, size_t length);
/* Frees the memory and leaves an empty buffer, which may be used again. */
void buffer_free(struct buffer *buffer);

#endif
