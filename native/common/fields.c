/* Writes fields: a 16-bit tag, a 32-bit length and the value. */
#include "fields.h"

#include <string.h>

#include "bytes.h"
#include "fields.generated.h"

void put_bytes(struct buffer *buffer, uint16_t tag, const void *value, size_t length)
{
	uint8_t header[FIELD_HEADER_BYTES];
	write_u16(header, tag);
	write_u32(header + 2, (uint32_t)length);
	buffer_append(buffer, header, sizeof header);
	buffer_append(buffer, value, length);
}

void put_text(struct buffer *buffer, uint16_t tag, const char *text)
{
	if (text != NULL)
		put_bytes(buffer, tag, text, strlen(text));
}

void put_number(struct buffer *buffer, uint16_t tag, uint64_t value)
{
	uint8_t bytes[FIELD_NUMBER_BYTES];
	write_u64(bytes, value);
	put_bytes(buffer, tag, bytes, sizeof bytes);
}

size_t open_field(struct buffer *buffer, uint16_t tag)
{
	size_t offset = buffer_length(buffer);
	put_bytes(buffer, tag, NULL, 0);
	return offset;
}

void close_field(struct buffer *buffer, size_t offset)
{
	uint8_t *at = buffer->bytes + buffer->start + offset;
	write_u32(at + 2, (uint32_t)(buffer_length(buffer) - offset - FIELD_HEADER_BYTES));
}
