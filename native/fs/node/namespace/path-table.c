/* Implements the path table as a map from nodeid to parent directory and name. */
#include "path-table.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "memory.h"
#include "node/kernel/fuse-messages.h"
#include "wire/wire.h"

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

static void add_entry(struct map *paths, const struct fuse_entry_out *found, uint64_t directory,
                      const char *name, size_t length)
{
	if (found->nodeid == 0 || !S_ISDIR(found->attr.mode))
		return;
	free(map_get(paths, found->nodeid));
	struct path_entry *entry = allocate(1, sizeof *entry + length + 1);
	entry->directory = directory;
	memcpy(entry->name, name, length);
	map_put(paths, found->nodeid, entry);
}

void path_table_record(struct map *paths, const struct fuse_in_header *request, const void *body,
                       size_t length)
{
	bool is_mkdir = request->opcode == FUSE_MKDIR;
	const char *name = (const char *)(request + 1) + (is_mkdir ? sizeof(struct fuse_mkdir_in) : 0);
	if (request->opcode == FUSE_READDIRPLUS)
		for (struct fuse_direntplus *each = NULL; (each = next_dirent(body, length, each)) != NULL;)
			add_entry(paths, &each->entry_out, request->nodeid, each->dirent.name,
			          each->dirent.namelen);
	else if ((is_mkdir || request->opcode == FUSE_LOOKUP) && length >= sizeof(struct fuse_entry_out))
		add_entry(paths, body, request->nodeid, name, strlen(name));
}
