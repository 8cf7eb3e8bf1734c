/* The number that bounds the memory of both ends. */
#ifndef DSH_CACHE_LIMIT_H
#define DSH_CACHE_LIMIT_H

#include <stddef.h>

/*
 * Returns how many names of one filesystem a node may cache: 250,000, unless a test sets DSH_TEST_CACHED_NAMES. The
 * limit on block hashes is derived from it.
 */
size_t read_cached_names_max(void);

#endif
