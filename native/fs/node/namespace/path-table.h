/*
 * The path table: maps the nodeids of directories to paths, for mounting below them (submounts.c). It learns from the
 * responses that reveal a directory, so one that was renamed on this node has a stale path.
 */
#ifndef DSH_PATH_TABLE_H
#define DSH_PATH_TABLE_H

#include <limits.h>
#include <stdbool.h>

#include "kernel-abi.h"
#include "map.h"

/* A directory's name and the nodeid of its parent directory. */
struct path_entry {
	uint64_t directory;
	char name[];
};

/*
 * Builds the absolute path of `nodeid`, or of `name` in that directory if `name` is not NULL. Returns false if
 * a component is unknown or the path is too long.
 */
bool path_table_resolve(const struct map *paths, uint64_t nodeid, const char *name, char path[PATH_MAX]);
/* Records the directories in a successful response, if it is to a LOOKUP, MKDIR or READDIRPLUS. */
void path_table_record(struct map *paths, const struct fuse_in_header *request, const void *body,
                       size_t length);

#endif
