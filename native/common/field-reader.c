/* Reads fields: a 16-bit tag, a 32-bit length and the value. */
#include "field-reader.h"

#include <string.h>

bool field_reader_init(struct field_reader *reader, const uint8_t *bytes, size_t length, struct arena *arena)
{
	*reader = (struct field_reader){.bytes = bytes, .length = length};
	reader->copy = memcpy(arena_allocate(arena, length + 1, 1), bytes, length);
	while (read_field(reader))
		if (reader->tag < COMMAND_TAG_COUNT)
			reader->counts[reader->tag] += 1;
	bool is_complete = reader->offset == length;
	reader->offset = 0;
	return is_complete;
}

bool read_field(struct field_reader *reader)
{
	const uint8_t *header = reader->bytes + reader->offset;
	size_t start = reader->offset + FIELD_HEADER_BYTES;
	if (start > reader->length || read_u32(header + 2) > reader->length - start)
		return false;
	reader->tag = read_u16(header);
	reader->value = (struct field_value){reader->copy + start, read_u32(header + 2)};
	reader->offset = start + reader->value.length;
	reader->copy[reader->offset] = '\0';
	return true;
}

bool is_number_field(const struct field_reader *reader, uint64_t maximum)
{
	return reader->value.length == FIELD_NUMBER_BYTES && read_u64(reader->value.bytes) <= maximum;
}

char *get_field_string(struct field_reader *reader)
{
	char *text = (char *)reader->value.bytes;
	reader->has_embedded_nul |= strlen(text) < reader->value.length;
	return text;
}
