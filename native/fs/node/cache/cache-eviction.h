/* The layout and the size limit of the disk cache (disk-cache.h). */
#ifndef DSH_CACHE_EVICTION_H
#define DSH_CACHE_EVICTION_H

#include <stdbool.h>

#include "wire/hash.h"

enum {
	/*
	 * The lengths of a shard's name and of a block's path. That path is the block's hash in hexadecimal, with a
	 * slash after the digits that name its "shard".
	 */
	SHARD_NAME_LENGTH = 2,
	CACHE_PATH_BYTES = 2 * HASH_BYTES + sizeof "/",
};

/* An amount of disk space. */
struct disk_usage {
	int64_t bytes;
	int64_t inodes;
};

/* The cache's directory, and what this process knows about its size. */
struct cache_space {
	/* A descriptor for the directory, or -1. */
	int directory;
	/* The value of DSH_CACHE_SIZE, or -1. */
	_Atomic int64_t configured_bytes;
	/* Whether there has been an eviction pass, and the shard at which the next one starts. */
	bool has_estimate;
	uint8_t next_shard;
	/* The size of the cache as the latest pass has estimated it, and what this process has added since. */
	struct disk_usage estimated;
	struct disk_usage added;
};

/*
 * Accounts for a new block of `length` bytes, and evicts others if necessary. Returns false if the block must not be
 * written. Only the cache's writer thread may call it.
 */
bool disk_cache_reserve(struct cache_space *space, size_t length);

#endif
