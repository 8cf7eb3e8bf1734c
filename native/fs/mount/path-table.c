#include "path-table.h"

#include <stdlib.h>
#include <string.h>

#include "memory.h"

bool paths_find(const struct map *paths, uint64_t nodeid, const char *name, char path[PATH_MAX])
{
	size_t at = PATH_MAX - 1;
	path[at] = '\0';
	while (name != NULL || nodeid != FUSE_ROOT_ID) {
		const struct named *file = name == NULL ? map_get(paths, nodeid) : NULL;
		if (file != NULL) {
			name = file->name;
			nodeid = file->directory;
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

void paths_add(struct map *paths, uint64_t nodeid, uint64_t directory, const char *name, size_t length)
{
	struct named *file = map_get(paths, nodeid);
	/* There is no such file; or it is known. */
	if (nodeid == 0 || (file != NULL && file->directory == directory &&
	                    strncmp(file->name, name, length) == 0 && file->name[length] == '\0'))
		return;
	free(file);
	file = allocate(1, sizeof *file + length + 1);
	file->directory = directory;
	memcpy(file->name, name, length);
	map_put(paths, nodeid, file);
}

void paths_add_list(struct map *paths, uint64_t directory, const uint8_t *list, size_t length)
{
	const struct fuse_direntplus *each;
	for (size_t at = 0; at + sizeof *each <= length; at += FUSE_DIRENTPLUS_SIZE(each)) {
		each = (const void *)(list + at);
		if (FUSE_DIRENTPLUS_SIZE(each) > length - at)
			return;
		paths_add(paths, each->entry_out.nodeid, directory, each->dirent.name, each->dirent.namelen);
	}
}

void paths_drop(struct map *paths, uint64_t nodeid)
{
	free(map_get(paths, nodeid));
	map_put(paths, nodeid, NULL);
}
