/* Implements the path table as a map from nodeid to parent directory and name. */
#include "path-table.h"

#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "wire.h"

bool path_table_resolve(const struct map *paths, uint64_t nodeid, const char *name, char path[PATH_MAX])
{
	size_t at = PATH_MAX - 1;
	path[at] = '\0';
	while (name != NULL || nodeid != ROOT_NODEID) {
		const struct path_entry *entry = name == NULL ? map_get(paths, nodeid) : NULL;
		if (entry != NULL) {
			name = entry->name;
			nodeid = entry->directory;
		}
		if (name == NULL || strlen(name) + 1 > at)
			return false;
		at -= strlen(name);
		memcpy(path + at, name, strlen(name));
		path[--at] = '/';
		name = NULL;
	}
	memmove(path, path + at, PATH_MAX - at);
	return true;
}

void path_table_add(struct map *paths, uint64_t nodeid, uint64_t directory, const char *name, size_t length)
{
	struct path_entry *entry = map_get(paths, nodeid);
	/* Skip negative entries, and names that are already recorded. */
	if (nodeid == 0 || (entry != NULL && entry->directory == directory &&
	                    strncmp(entry->name, name, length) == 0 && entry->name[length] == '\0'))
		return;
	free(entry);
	entry = allocate(1, sizeof *entry + length + 1);
	entry->directory = directory;
	memcpy(entry->name, name, length);
	map_put(paths, nodeid, entry);
}

void path_table_add_listing(struct map *paths, uint64_t directory, const uint8_t *listing, size_t length)
{
	const struct fuse_direntplus *each;
	for (size_t at = 0; at + sizeof *each <= length; at += FUSE_DIRENTPLUS_SIZE(each)) {
		each = (const void *)(listing + at);
		if (FUSE_DIRENTPLUS_SIZE(each) > length - at)
			return;
		path_table_add(paths, each->entry_out.nodeid, directory, each->dirent.name,
		               each->dirent.namelen);
	}
}

void path_table_remove(struct map *paths, uint64_t nodeid)
{
	free(map_get(paths, nodeid));
	map_put(paths, nodeid, NULL);
}
