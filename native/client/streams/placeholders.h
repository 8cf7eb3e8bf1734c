/* Decides what follows if a remote command would get only a placeholder for an inherited descriptor. */
#ifndef DSH_PLACEHOLDERS_H
#define DSH_PLACEHOLDERS_H

#include "descriptor-table.h"

/* Returns whether a descriptor keeps the command on the local node. */
bool needs_local_node(const struct inherited_descriptor *entry, const struct options *options);
/* Returns N if an argument is the path /dev/fd/N, as after process substitution, and otherwise -1. */
int get_named_descriptor(const char *argument);
/* Appends a field `tag` with a descriptor's number and file, for a message: `3 (/tmp/a)`. */
void put_descriptor_name(struct buffer *buffer, uint16_t tag, int descriptor);
/* Appends such a field for each placeholder that deserves a notice. */
void put_placeholder_names(struct buffer *buffer, uint16_t tag, const struct descriptor_table *table);

#endif
