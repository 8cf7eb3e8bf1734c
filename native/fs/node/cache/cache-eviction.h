/* The size limit of the disk cache (disk-cache.h). */
#ifndef DSH_CACHE_EVICTION_H
#define DSH_CACHE_EVICTION_H

#include <stdatomic.h>
#include <stdbool.h>

#include "wire/hash.h"

/* The length of a cache file's name, which is a hash in hexadecimal. */
enum { CACHE_NAME_LENGTH = 2 * HASH_BYTES };

/* The cache's directory, and how much may be added to it. */
struct cache_space {
	/* A descriptor for the directory, or -1. */
	int directory;
	/* The write budget, and the low-water mark that triggers eviction. */
	_Atomic int64_t budget_bytes;
	_Atomic int64_t budget_low_bytes;
	/* The least that a file or a write counts against the budget. */
	_Atomic int64_t charge_min_bytes;
	atomic_bool is_evicting;
};

/* Sets the initial write budget from the free disk space. */
void disk_cache_init_budget(struct cache_space *space);
/*
 * Deducts `length` bytes from the write budget, and starts a background eviction pass if the budget is low. Waits
 * for that pass if the budget is used up. Returns false if the bytes must not be written.
 */
bool disk_cache_reserve(struct cache_space *space, size_t length);

#endif
