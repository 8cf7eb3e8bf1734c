/* Encodes tag-length-value fields into a buffer. src/core/wire/field-list.ts specifies the format. */
#ifndef DSH_FIELDS_H
#define DSH_FIELDS_H

#include <stddef.h>
#include <stdint.h>

#include "buffer.h"

/* Appends a field with `length` bytes. */
void put_bytes(struct buffer *buffer, uint16_t tag, const void *value, size_t length);
/* Appends a field with a string, without its NUL. Appends nothing if `text` is NULL. */
void put_text(struct buffer *buffer, uint16_t tag, const char *text);
/* Appends a field with a 64-bit big-endian integer. */
void put_number(struct buffer *buffer, uint16_t tag, uint64_t value);
/*
 * Starts a field whose value is everything appended until close_field. Returns the offset to pass to
 * close_field.
 */
size_t open_field(struct buffer *buffer, uint16_t tag);
/* Completes the field that open_field started at `offset`, by filling in its length. */
void close_field(struct buffer *buffer, size_t offset);

#endif
