/*
 * Tracks open handles on the remote node. Their state determines whether writing or closing a file must wait for
 * the file server, and which directory handle may use the kernel's readdir cache.
 */
#include "file-handles.h"

#include <stdlib.h>

#include "memory.h"
#include "wire/wire.h"

/* The bit that marks the ID of the directory handle that uses the readdir cache. */
#define CACHING_HANDLE_BIT (UINT64_C(1) << 63)

struct handle *handles_find(const struct handles *handles, uint64_t id)
{
	return map_get(&handles->by_id, id);
}

struct handle *handles_find_for_request(const struct handles *handles, const struct fuse_in_header *header)
{
	switch (header->opcode) {
	case FUSE_WRITE:
	case FUSE_FLUSH:
	case FUSE_FSYNC:
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
	case FUSE_IOCTL:
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		/* The structure of each of these requests starts with the handle. */
		return handles_find(handles, *(const uint64_t *)(header + 1));
	default:
		return NULL;
	}
}

struct handle *handles_add(struct handles *handles, uint64_t id, const struct pending_request *request)
{
	struct handle *handle = allocate(1, sizeof *handle);
	*handle = (struct handle){.id = id, .origin = request->origin, .nodeid = request->header.nodeid};
	map_put(&handles->by_id, id, handle);
	return handle;
}

void handles_await_response(struct handles *handles, struct handle *handle,
                            const struct fuse_in_header *request)
{
	map_remove(&handles->by_request, handle->pending_request);
	handle->pending_request = request == NULL ? 0 : request->unique;
	handle->is_flushing = request != NULL && request->opcode == FUSE_FLUSH;
	if (request != NULL)
		map_put(&handles->by_request, request->unique, handle);
}

void handles_record_response(struct handles *handles, const struct fuse_out_header *response)
{
	struct handle *handle = map_get(&handles->by_request, response->unique);
	if (handle == NULL)
		return;
	if (response->unique == handle->id && response->error != 0) {
		/* The open has failed, so no RELEASE will follow. */
		handles_remove(handles, handle);
		return;
	}
	const struct create_response *created = (const void *)(response + 1);
	if (response->unique == handle->id && response->len == sizeof *response + sizeof *created)
		handle->nodeid = created->entry.nodeid;
	if (handle->is_flushing && response->error == 0)
		handle->needs_flush = false;
	handles->unconfirmed_bytes -= handle->unconfirmed_bytes;
	handle->unconfirmed_bytes = 0;
	handles_await_response(handles, handle, NULL);
}

void handles_remove(struct handles *handles, struct handle *handle)
{
	handles_await_response(handles, handle, NULL);
	handles->unconfirmed_bytes -= handle->unconfirmed_bytes;
	map_remove(&handles->by_id, handle->id);
	free(handle);
}

/* Returns a directory's key in `cached_directories`. A system mount has its own readdir cache. */
static uint64_t readdir_cache_key(const struct fuse_in_header *request)
{
	return request->nodeid | (request->unique & SYSTEM_MOUNT_BIT);
}

/*
 * Builds the response to OPENDIR, and decides whether the handle uses the kernel's readdir cache. The kernel has one
 * cached listing per directory. If one reader refills the listing while a second reader is halfway through, the
 * second can miss entries or reach the end early (fuse_readdir_cached in Linux). So only one open handle of a
 * directory uses that cache, and concurrent readers query the file server.
 */
struct fuse_open_out handles_open_directory(struct handles *handles, const struct fuse_in_header *request)
{
	if (map_get(&handles->cached_directories, readdir_cache_key(request)) != NULL)
		return (struct fuse_open_out){.fh = request->unique, .open_flags = FOPEN_KEEP_CACHE};
	map_put(&handles->cached_directories, readdir_cache_key(request), handles);
	return (struct fuse_open_out){.fh = request->unique | CACHING_HANDLE_BIT,
	                              .open_flags = FOPEN_KEEP_CACHE | FOPEN_CACHE_DIR};
}

void handles_release_directory(struct handles *handles, const struct fuse_in_header *request)
{
	if (((const struct fuse_release_in *)(request + 1))->fh & CACHING_HANDLE_BIT)
		map_remove(&handles->cached_directories, readdir_cache_key(request));
}
