/*
 * A FIFO of bytes that overflows from memory into a nameless file in /var/tmp/dsh-UID. The file is a ring of up to
 * SPOOL_BYTES_MAX, and grows only while the disk has ample space left. Nothing that has been appended is ever dropped:
 * what the file cannot take stays in memory, and the spool is then full.
 */
#ifndef DSH_SPOOL_H
#define DSH_SPOOL_H

#include <stdbool.h>
#include <sys/types.h>

#include "buffer.h"

/* A spool. A zeroed struct is an empty one. */
struct spool {
	bool has_file;
	int file;
	/* The numbers of bytes that have been read from the file and written to it. */
	uint64_t read_bytes;
	uint64_t written_bytes;
	/* The newest bytes, which follow those in the file. */
	struct buffer tail;
};

/* Returns the number of unread bytes. */
size_t spool_length(const struct spool *spool);
/* Moves bytes from memory to the file if necessary. Returns true if spool_append may be called once. */
bool spool_make_room(struct spool *spool);
/* Appends a copy of some bytes. */
void spool_append(struct spool *spool, const void *bytes, size_t length);
/* Removes up to `length` bytes from a spool that is not empty. Returns their number, or -1 if the file has failed. */
ssize_t spool_read(struct spool *spool, void *bytes, size_t length);
/* Discards the contents, and leaves an empty spool. */
void spool_free(struct spool *spool);

#endif
