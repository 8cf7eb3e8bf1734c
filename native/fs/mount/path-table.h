/*
 * Where the caller's files are, as far as names were looked up or listed. What was made or renamed on this node has
 * no path here, or an old one.
 */
#ifndef DSH_PATHS_H
#define DSH_PATHS_H

#include <limits.h>
#include <linux/fuse.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "map.h"

struct named {
	uint64_t directory;
	/* Of a directory: a file in it was read, so others will be. */
	bool is_read;
	char name[];
};

/* Of a file; or of a name in a directory, unless `name` is NULL. */
bool paths_find(const struct map *paths, uint64_t nodeid, const char *name, char path[PATH_MAX]);
void paths_add(struct map *paths, uint64_t nodeid, uint64_t directory, const char *name, size_t length);
/* All that are in an answer to FUSE_READDIRPLUS. */
void paths_add_list(struct map *paths, uint64_t directory, const uint8_t *list, size_t length);
void paths_drop(struct map *paths, uint64_t nodeid);

#endif
