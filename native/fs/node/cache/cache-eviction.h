/* The size limit of the disk cache (disk-cache.h). */
#ifndef DSH_CACHE_EVICTION_H
#define DSH_CACHE_EVICTION_H

#include <stdbool.h>

#include "wire/hash.h"

/* The length of a cache file's name, which is a hash in hexadecimal. */
enum { CACHE_NAME_LENGTH = 2 * HASH_BYTES };

/* The cache's directory, and how much may be added to it. */
struct cache_space {
	/* A descriptor for the directory, or -1. */
	int directory;
	/* The write budget. It starts at 0, so the first write triggers an eviction pass. */
	int64_t budget_bytes;
	/* The least that a file or a write counts against the budget. */
	int64_t charge_min_bytes;
};

/*
 * Deducts `length` bytes from the write budget, after an eviction pass if the budget is used up. Returns false if
 * the bytes must not be written. Only the cache's writer thread may call it.
 */
bool disk_cache_reserve(struct cache_space *space, size_t length);

#endif
