/* Counts each file's handles and unfinished revalidations. */
#include "open-files.h"

#include <stdlib.h>

#include "memory.h"
#include "node/kernel/invalidations.h"

struct open_file {
	uint64_t nodeid;
	bool was_unverified;
};

/* Adds `amount` to an inode's count. A count of 0 removes the key. */
static void add_to_count(struct map *counts, uint64_t nodeid, intptr_t amount)
{
	map_put(counts, nodeid, (void *)((intptr_t)map_get(counts, nodeid) + amount));
}

static void remove_open_file(struct open_files *files, uint64_t handle)
{
	struct open_file *file = map_remove(&files->by_handle, handle);
	if (file != NULL)
		add_to_count(&files->handle_counts, file->nodeid, -1);
	free(file);
}

void open_files_record_request(struct open_files *files, const struct fuse_in_header *request)
{
	if (request->opcode == FUSE_OPEN) {
		struct open_file file = {request->nodeid, is_file_unverified(files, request->nodeid)};
		map_put(&files->by_handle, request->unique, copy_bytes(&file, sizeof file));
		add_to_count(&files->handle_counts, request->nodeid, 1);
	} else if (request->opcode == FUSE_RELEASE) {
		remove_open_file(files, ((const struct fuse_release_in *)(request + 1))->fh);
	}
}

const void *open_files_record_response(struct open_files *files, const struct fuse_out_header *response,
                                       const void *body, struct fuse_open_out *changed)
{
	if (response->error != 0)
		remove_open_file(files, response->unique);
	const struct open_file *file = map_get(&files->by_handle, response->unique);
	if (file == NULL || !file->was_unverified || response->len != sizeof *response + sizeof *changed)
		return body;
	*changed = *(const struct fuse_open_out *)body;
	changed->open_flags &= ~(uint32_t)FOPEN_KEEP_CACHE;
	return changed;
}

void mark_unverified(struct open_files *files, uint64_t nodeid)
{
	add_to_count(&files->revalidation_counts, nodeid, 1);
}

static void complete_revalidation(void *context, void *nodeid)
{
	struct open_files *files = context;
	add_to_count(&files->revalidation_counts, *(const uint64_t *)nodeid, -1);
}

void mark_verified(struct open_files *files, uint64_t nodeid)
{
	struct task task = {.complete = complete_revalidation, .context = files};
	task.data = copy_bytes(&nodeid, sizeof nodeid);
	barrier_add(files->connections, BARRIER_CONTENT, task);
}

bool is_file_open(const struct open_files *files, uint64_t nodeid)
{
	return map_get(&files->handle_counts, nodeid) != NULL;
}

bool is_file_unverified(const struct open_files *files, uint64_t nodeid)
{
	return map_get(&files->revalidation_counts, nodeid) != NULL;
}
