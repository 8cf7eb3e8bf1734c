/*
 * Lists and describes the inherited descriptors: those above 2, and a pipe or socket on stdin.
 * docs/internals/decisions/0016-input-on-demand.md explains how each kind reaches a remote command.
 */
#ifndef DSH_DESCRIPTOR_TABLE_H
#define DSH_DESCRIPTOR_TABLE_H

#include "input-file.h"
#include "options/options.h"

/* One descriptor that is passed to the command. */
struct inherited_descriptor {
	/* The descriptor's file. Its `descriptor`, `flags` and `status` are set for every kind. */
	struct input_file file;
	enum inherited_kind kind;
	/* The `inherited_direction` bits of its stream. */
	uint8_t directions;
	/* The original of a duplicate, or the minor number of a device. */
	int origin;
};

/* The descriptors in ascending order. Entry N has the stream FIRST_INHERITED_STREAM + N. */
struct descriptor_table {
	struct inherited_descriptor *entries;
	/*
	 * The number of entries that are passed to a remote command, which come first, and the number of all
	 * entries.
	 */
	size_t count, total_count;
};

/* Adds stdin to an empty table if it is a pipe or a stream socket. `status` is its result of fstat(2). */
void inspect_standard_input(struct descriptor_table *table, const struct stat *status,
                            const struct options *options);
/* Returns whether the table's first entry is stdin, which then needs no standard stream. */
bool has_standard_input(const struct descriptor_table *table);
/* Adds the descriptors above 2. `terminals` is the mask of the standard descriptors that get a remote terminal. */
void inspect_descriptors(struct descriptor_table *table, const struct options *options, uint8_t terminals);
/* Appends the fields of START that describe the descriptors. */
void put_descriptors(struct buffer *buffer, const struct descriptor_table *table);
/* Appends the fields of REQUEST from which src/core/locality decides whether the command needs a descriptor. */
void put_descriptor_facts(struct buffer *buffer, const struct descriptor_table *table);

#endif
