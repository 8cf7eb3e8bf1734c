/*
 * The path table: maps nodeids to paths, which are the keys of the disk cache. It learns only from lookups and
 * directory listings, so a file that was created or renamed on this node has no path, or a stale one.
 */
#ifndef DSH_PATH_TABLE_H
#define DSH_PATH_TABLE_H

#include <limits.h>
#include <linux/fuse.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "map.h"

/* A file's name and the nodeid of its parent directory. */
struct path_entry {
	uint64_t directory;
	/*
	 * For a directory: true once one of its files has been read, which suggests that others will be read
	 * too.
	 */
	bool has_read_file;
	char name[];
};

/*
 * Builds the absolute path of `nodeid`, or of `name` in that directory if `name` is not NULL. Returns false if
 * a component is unknown or the path is too long.
 */
bool path_table_resolve(const struct map *paths, uint64_t nodeid, const char *name, char path[PATH_MAX]);
/* Records that `nodeid` is called `name` in `directory`. `length` is the length of the name in bytes. */
void path_table_add(struct map *paths, uint64_t nodeid, uint64_t directory, const char *name, size_t length);
/* Records all entries of a response to FUSE_READDIRPLUS. */
void path_table_add_listing(struct map *paths, uint64_t directory, const uint8_t *listing, size_t length);
/* Removes the entry for `nodeid`, if any. */
void path_table_remove(struct map *paths, uint64_t nodeid);

#endif
