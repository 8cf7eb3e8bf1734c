/* Iterates over a field list, for the generated decoders. src/core/wire/field-list.ts specifies the format. */
#ifndef DSH_FIELD_READER_H
#define DSH_FIELD_READER_H

#include "fields.generated.h"
#include "memory.h"

/* The value of a field. A NUL follows it. */
struct field_value {
	uint8_t *bytes;
	size_t length;
};

/* A position in a field list. */
struct field_reader {
	const uint8_t *bytes;
	size_t length;
	size_t offset;
	/* A copy of `bytes`, in which the NUL after each value overwrites the next field's header. */
	uint8_t *copy;
	/* The number of fields with each known tag. START has the most tags. */
	size_t counts[COMMAND_TAG_COUNT];
	/* The current field. Its value points into `copy`. */
	uint16_t tag;
	struct field_value value;
	/* True once get_field_string has returned a string that contains a NUL. */
	bool has_embedded_nul;
};

/* Prepares to read a field list, which it copies into `arena`. Returns false if a field is truncated. */
bool field_reader_init(struct field_reader *reader, const uint8_t *bytes, size_t length, struct arena *arena);
/* Advances to the next field. Returns false at the end. */
bool read_field(struct field_reader *reader);
/* Returns whether the current field is a number of at most `maximum`. */
bool is_number_field(const struct field_reader *reader, uint64_t maximum);
/* Returns the current field as a string. */
char *get_field_string(struct field_reader *reader);

#endif
