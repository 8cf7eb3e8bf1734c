/* Per-handle state on the node: which closes must wait for the caller's machine, and who may use a cached listing. */
#include <stdlib.h>

#include "memory.h"
#include "mount.h"

/* Exists from the first write or lock through a handle until the kernel releases the handle. */
struct handle {
	uint64_t id;
	bool has_locked;
	/* A write or lock was sent, and no successful FLUSH has covered it yet. */
	bool is_unconfirmed;
	/* The pending FLUSH that covers all writes so far, or 0. */
	uint64_t flush;
};

static void drop_flush(struct handles *handles, struct handle *handle)
{
	map_put(&handles->by_flush, handle->flush, NULL);
	handle->flush = 0;
}

void handles_note_change(struct handles *handles, uint64_t id, bool is_lock)
{
	struct handle *handle = map_get(&handles->by_id, id);
	if (handle == NULL) {
		handle = allocate(1, sizeof *handle);
		handle->id = id;
		map_put(&handles->by_id, id, handle);
	}
	handle->has_locked = handle->has_locked || is_lock;
	handle->is_unconfirmed = true;
	drop_flush(handles, handle);
}

bool handles_has_changed(const struct handles *handles, uint64_t id)
{
	return map_get(&handles->by_id, id) != NULL;
}

bool handles_begin_flush(struct handles *handles, uint64_t id, uint64_t request)
{
	struct handle *handle = map_get(&handles->by_id, id);
	if (handle == NULL || !handle->is_unconfirmed)
		return false;
	drop_flush(handles, handle);
	handle->flush = request;
	map_put(&handles->by_flush, request, handle);
	return true;
}

void handles_note_answer(struct handles *handles, const struct fuse_out_header *answer, size_t length)
{
	struct handle *handle = length < sizeof *answer ? NULL : map_get(&handles->by_flush, answer->unique);
	if (handle == NULL)
		return;
	handle->is_unconfirmed = answer->error != 0;
	drop_flush(handles, handle);
}

bool handles_release(struct handles *handles, uint64_t id)
{
	struct handle *handle = map_get(&handles->by_id, id);
	if (handle == NULL)
		return false;
	bool has_remote_state = handle->has_locked || handle->is_unconfirmed;
	drop_flush(handles, handle);
	map_put(&handles->by_id, id, NULL);
	free(handle);
	return has_remote_state;
}

/*
 * The kernel has one cached listing per directory. If one reader refills it while another is halfway through, the
 * latter can miss entries, or reach the end early (fuse_readdir_cached in Linux). So only one open handle of a
 * directory uses that cache, and concurrent readers ask the caller's machine.
 */
struct fuse_open_out handles_open_directory(struct handles *handles, uint64_t directory)
{
	if (map_get(&handles->cached_directories, directory) != NULL)
		return (struct fuse_open_out){.open_flags = FOPEN_KEEP_CACHE};
	map_put(&handles->cached_directories, directory, handles);
	return (struct fuse_open_out){.fh = directory, .open_flags = FOPEN_KEEP_CACHE | FOPEN_CACHE_DIR};
}

void handles_release_directory(struct handles *handles, uint64_t id)
{
	map_put(&handles->cached_directories, id, NULL);
}
