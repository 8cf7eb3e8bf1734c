/*
 * Write-behind: reports success for a write(2) before the file server has performed it, which saves a round trip.
 * If such a write then fails, the program cannot react as it would locally (server/state/failed-writes.c). So a write
 * waits for the file server whenever failure is likely, or would be harmful.
 */
#include "write-behind.h"

#include <fcntl.h>
#include <sys/param.h>

enum {
	/* The cost of a write in the file server's queue, in addition to its data. */
	WRITE_OVERHEAD_BYTES = 128,
	/*
	 * The limit on unconfirmed writes, which pile up in the file server while a disk is blocked. Above this
	 * total, each handle gets only a small window, so that other commands still make progress.
	 */
	UNCONFIRMED_BYTES_MAX = 64 * 1024 * 1024,
	SMALL_WINDOW_BYTES = 64 * 1024,
};

/* Returns true if the handle's command has unconfirmed writes on another filesystem. */
static bool is_writing_elsewhere(const struct handles *handles, const struct handle *handle)
{
	MAP_FOR_EACH (const struct handle, each, &handles->by_id)
		if (each->unconfirmed_bytes > 0 && each->origin.command == handle->origin.command &&
		    each->nodeid >> FILESYSTEM_SHIFT != handle->nodeid >> FILESYSTEM_SHIFT)
			return true;
	return false;
}

static bool has_credit(const struct handles *handles, const struct handle *handle, size_t size)
{
	uintptr_t window = (uintptr_t)map_get(&handles->write_credits, handle->nodeid >> FILESYSTEM_SHIFT);
	if (handles->unconfirmed_bytes > UNCONFIRMED_BYTES_MAX && window > SMALL_WINDOW_BYTES)
		window = SMALL_WINDOW_BYTES;
	return !handle->has_failed && handle->unconfirmed_bytes + size <= window;
}

static void count_unconfirmed(struct handles *handles, struct handle *handle, size_t size)
{
	/* The response to an earlier request cannot confirm this one. */
	handles_await_response(handles, handle, NULL);
	handle->needs_flush = true;
	handle->unconfirmed_bytes += size + WRITE_OVERHEAD_BYTES;
	handles->unconfirmed_bytes += size + WRITE_OVERHEAD_BYTES;
}

bool may_write_behind(const struct handles *handles, const struct handle *handle,
                      const struct fuse_write_in *in)
{
	/* A write-back from the page cache is asynchronous already. */
	if (in->write_flags & FUSE_WRITE_CACHE || !has_credit(handles, handle, in->size))
		return false;
	/*
	 * Existing data must not be overwritten before the command's earlier writes, such as a backup, have
	 * succeeded. Across filesystems, the file server keeps that order only for requests that are waited for.
	 */
	bool may_overwrite = !handle->was_empty && !(in->flags & O_APPEND);
	return !may_overwrite || !is_writing_elsewhere(handles, handle);
}

bool prepare_write(struct handles *handles, struct inode_cache *inodes, struct fuse_in_header *header,
                   struct handle *handle)
{
	struct fuse_write_in *in = (void *)(header + 1);
	handle->needs_flush = true;
	if (!may_write_behind(handles, handle, in)) {
		/* The write may fail or be short, so its effect is unknown. */
		drop_pushed_attributes(inodes, header->nodeid);
		handles_await_response(handles, handle, in->write_flags & FUSE_WRITE_CACHE ? NULL : header);
		return false;
	}
	count_unconfirmed(handles, handle, in->size);
	struct fuse_attr_out *cached = map_get(&inodes->attributes, header->nodeid);
	if (!handle->was_empty) {
		drop_pushed_attributes(inodes, header->nodeid);
	} else if (cached != NULL) {
		/* The new timestamps are unknown, so from now on these attributes serve only size queries. */
		cached->attr_valid = 0;
		cached->attr.size = MAX(cached->attr.size, in->offset + in->size);
	}
	in->write_flags |= WRITE_BEHIND_FLAG;
	return true;
}

void flush_with_request(struct handles *handles, const struct fuse_in_header *header)
{
	/* Closing a locked file must wait in any case, because it releases the locks. */
	if (map_get(&handles->locked, header->nodeid) != NULL)
		return;
	MAP_FOR_EACH (struct handle, each, &handles->by_id)
		if (each->nodeid == header->nodeid && each->origin.command == header->pid &&
		    each->needs_flush && !is_writing_elsewhere(handles, each)) {
			handles_await_response(handles, each, header);
			each->is_flushing = true;
			return;
		}
}

void set_write_credit(struct handles *handles, const struct write_credit *credit)
{
	map_put(&handles->write_credits, credit->filesystem, (void *)(uintptr_t)credit->bytes);
}

void record_write_failure(struct handles *handles, uint64_t id)
{
	struct handle *handle = handles_find(handles, id);
	if (handle != NULL)
		handle->has_failed = true;
}
