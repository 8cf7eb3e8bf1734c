/*
 * Sparse copies of file content, which hold twins (twins.c) and written files (written-files.h). A copy reads as
 * zeros wherever nothing has been stored. Copies share a store, which keeps them in memory up to a budget, and in
 * an unlinked file on the node's disk beyond that.
 */
#ifndef DSH_SPARSE_COPY_H
#define DSH_SPARSE_COPY_H

#include <stdbool.h>

#include "map.h"

/* The storage of a set of copies. */
struct copy_store {
	/* The unlinked file, or -1 if there is none, and the size to which it may grow. */
	int spill_file;
	uint64_t spill_bytes_max;
	/* The size of the spill file, the number of bytes in use in it, and the list of its unused chunks. */
	uint64_t spill_bytes;
	uint64_t spill_used_bytes;
	struct chunk *free_chunks;
	size_t memory_bytes;
	/* The current generation. Each chunk remembers the one in which it was last stored to. */
	uint64_t generation;
};

/* A copy of one file. A zeroed struct is empty. */
struct sparse_copy {
	/* The chunks, keyed by their offset in the file. */
	struct map chunks;
	/* The number of bytes that went to memory over the budget because the disk had no room for them. */
	size_t excess_bytes;
	/* True if content was lost to a disk error. */
	bool is_damaged;
};

/* Sets up an empty store, with its spill file in `directory`. Without one, the store uses only memory. */
void copy_store_open(struct copy_store *store, int directory);
/* Stores `length` bytes at `offset`. */
void copy_write(struct copy_store *store, struct sparse_copy *copy, uint64_t offset, const uint8_t *bytes,
                size_t length);
/* Reads `length` bytes at `offset`. Returns false if the copy is damaged. */
bool copy_read(const struct copy_store *store, const struct sparse_copy *copy, uint64_t offset,
               uint8_t *bytes, size_t length);
/* Zeroes the bytes from `start` up to but not including `end`. */
void copy_zero(struct copy_store *store, struct sparse_copy *copy, uint64_t start, uint64_t end);
/* Drops the chunks that were last stored to before `generation`. UINT64_MAX frees the whole copy. */
void copy_drop_older(struct copy_store *store, struct sparse_copy *copy, uint64_t generation);
/* Returns the first offset from `offset` on at which the copy stores anything, or UINT64_MAX. */
uint64_t copy_find_data(const struct sparse_copy *copy, uint64_t offset);
/* Returns true if further content would go to the disk. */
bool is_store_over_budget(const struct copy_store *store);
/* Returns true if the store has exceeded its memory budget because the disk had no room. */
bool is_store_full(const struct copy_store *store);

#endif
