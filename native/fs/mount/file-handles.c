/*
 * Tracks open handles on the remote node. Their state determines whether closing a file must wait for the file
 * server, and which directory handle may use the kernel's readdir cache.
 */
#include <stdlib.h>

#include "memory.h"
#include "mount.h"

/* The state of a file handle, from its first write or lock until the kernel releases it. */
struct handle {
	uint64_t id;
	bool has_locked;
	/* True if a write or lock request has been sent, and no later FLUSH has succeeded yet. */
	bool is_unconfirmed;
	/*
	 * The request ID of the FLUSH in progress, or 0 if there is none. A new write or lock request resets
	 * this field to 0, because an earlier FLUSH cannot confirm that request.
	 */
	uint64_t flush_request_id;
};

static void forget_pending_flush(struct handles *handles, struct handle *handle)
{
	map_put(&handles->by_flush, handle->flush_request_id, NULL);
	handle->flush_request_id = 0;
}

void handles_record_write_or_lock(struct handles *handles, uint64_t id, bool is_lock)
{
	struct handle *handle = map_get(&handles->by_id, id);
	if (handle == NULL) {
		handle = allocate(1, sizeof *handle);
		handle->id = id;
		map_put(&handles->by_id, id, handle);
	}
	handle->has_locked = handle->has_locked || is_lock;
	handle->is_unconfirmed = true;
	forget_pending_flush(handles, handle);
}

bool handles_has_written_or_locked(const struct handles *handles, uint64_t id)
{
	return map_get(&handles->by_id, id) != NULL;
}

bool handles_begin_flush(struct handles *handles, uint64_t id, uint64_t request_id)
{
	struct handle *handle = map_get(&handles->by_id, id);
	if (handle == NULL || !handle->is_unconfirmed)
		return false;
	forget_pending_flush(handles, handle);
	handle->flush_request_id = request_id;
	map_put(&handles->by_flush, request_id, handle);
	return true;
}

void handles_record_response(struct handles *handles, const struct fuse_out_header *response, size_t length)
{
	struct handle *handle =
		length < sizeof *response ? NULL : map_get(&handles->by_flush, response->unique);
	if (handle == NULL)
		return;
	handle->is_unconfirmed = response->error != 0;
	forget_pending_flush(handles, handle);
}

bool handles_release(struct handles *handles, uint64_t id)
{
	struct handle *handle = map_get(&handles->by_id, id);
	if (handle == NULL)
		return false;
	bool has_file_server_state = handle->has_locked || handle->is_unconfirmed;
	forget_pending_flush(handles, handle);
	map_put(&handles->by_id, id, NULL);
	free(handle);
	return has_file_server_state;
}

/*
 * The kernel has one cached listing per directory. If one reader refills the listing while a second reader is
 * halfway through, the second can miss entries or reach the end early (fuse_readdir_cached in Linux). So only
 * one open handle of a directory uses that cache, and concurrent readers query the file server.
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
