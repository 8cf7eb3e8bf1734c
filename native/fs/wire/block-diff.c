/* Computes and checks the difference between two versions of a block. */
#include "block-diff.h"

size_t count_blocks(size_t length)
{
	return (length + DIFF_BLOCK_BYTES - 1) / DIFF_BLOCK_BYTES;
}

bool is_byte_changed(const struct block_diff *diff, size_t index)
{
	return diff->mask[index / 8] >> index % 8 & 1;
}

/*
 * Hashes a block with FNV-1a, with zeros in place of the unchanged bytes. The checksum guards against accidents, not
 * against attacks.
 */
static uint64_t checksum_changed_bytes(const struct block_diff *diff, const uint8_t *block, size_t length)
{
	uint64_t checksum = UINT64_C(0xcbf29ce484222325);
	for (size_t i = 0; i < length; i += 1)
		checksum = (checksum ^ (uint64_t)(block[i] * is_byte_changed(diff, i))) *
		           UINT64_C(0x100000001b3);
	return checksum;
}

struct block_diff diff_block(const uint8_t *previous, const uint8_t *next, size_t length)
{
	struct block_diff diff = {0};
	for (size_t i = 0; i < length; i += 1)
		diff.mask[i / 8] |= (uint8_t)((previous[i] != next[i]) << i % 8);
	diff.checksum = checksum_changed_bytes(&diff, previous, length);
	return diff;
}

bool diff_applies_to(const struct block_diff *diff, const uint8_t *block, size_t length)
{
	return checksum_changed_bytes(diff, block, length) == diff->checksum;
}
