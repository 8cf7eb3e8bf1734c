/*
 * Describes which bytes of a write-back a process has changed. The kernel writes whole pages of a shared
 * mapping back, but another machine may have changed other bytes of those pages.
 *
 * On the wire, the data of a WRITE with FUSE_WRITE_CACHE is followed by one struct block_diff for each block
 * of the data. The last block may be short.
 */
#ifndef DSH_BLOCK_DIFF_H
#define DSH_BLOCK_DIFF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The size of a block. */
enum { DIFF_BLOCK_BYTES = 4096 };

/* The difference between two versions of a block. It may be stored at any address. */
struct __attribute__((packed)) block_diff {
	/* A checksum of the previous values of the changed bytes. */
	uint64_t checksum;
	/* One bit for each byte, least significant first. The bit is set if the byte has changed. */
	uint8_t mask[DIFF_BLOCK_BYTES / 8];
};

/* Returns the number of blocks in `length` bytes. */
size_t count_blocks(size_t length);
/* Compares two versions of a block of `length` bytes. */
struct block_diff diff_block(const uint8_t *previous, const uint8_t *next, size_t length);
/* Returns true if the byte at `index` in the block has changed. */
bool is_byte_changed(const struct block_diff *diff, size_t index);
/* Returns true if, in `block`, all of the changed bytes still have their previous values. */
bool diff_applies_to(const struct block_diff *diff, const uint8_t *block, size_t length);

#endif
