/* Implements cache-limit.h. */
#include "cache-limit.h"

#include <stdlib.h>

/* The default limit on cached names. Each costs the file server almost a kilobyte, including its inode. */
enum { CACHED_NAMES_MAX = 250 * 1000 };

size_t read_cached_names_max(void)
{
	const char *text = getenv("DSH_TEST_CACHED_NAMES");
	size_t count = text != NULL ? strtoul(text, NULL, 10) : 0;
	return count > 0 ? count : CACHED_NAMES_MAX;
}
