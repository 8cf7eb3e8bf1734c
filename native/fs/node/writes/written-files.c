/*
 * Keeps the copies of written files current, and reads from them. A copy is valid as long as the kernel's cached
 * pages are: the file server invalidates both after a local change and after a failed write.
 */
#include "written-files.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "clock.h"
#include "memory.h"
#include "node/kernel/fuse-messages.h"
#include "node/requests/server-link.h"

enum {
	/*
	 * The size at which a sequentially written file loses its copy, if the quantum shows a link of about 40 MB/s
	 * or more. On a fast link, copying slows a large sequential write down noticeably, and saves little.
	 */
	STREAM_BYTES_MAX = 64 * 1024 * 1024,
	FAST_QUANTUM_BYTES = 1024 * 1024,
};

/* Returns true while a process is waiting for the outcome of the file's latest forwarded change. */
static bool is_changing(const struct written_files *files, const struct written_file *file)
{
	return map_get(&files->pending->by_id, file->last_change) != NULL;
}

bool try_read_written_file(const struct written_files *files, const struct fuse_in_header *header,
                           struct iovec *data)
{
	static uint8_t bytes[DATA_BYTES_MAX];
	const struct fuse_read_in *in = (const void *)(header + 1);
	const struct written_file *file = map_get(&files->by_nodeid, header->nodeid);
	if (file == NULL || is_changing(files, file) || has_deferred_access(files->wire, header->nodeid))
		return false;
	uint64_t rest = in->offset < file->size ? file->size - in->offset : 0;
	size_t length = in->size < rest ? in->size : rest;
	if (length > sizeof bytes || !copy_read(&files->store, &file->content, in->offset, bytes, length))
		return false;
	*data = (struct iovec){bytes, length};
	return true;
}

void written_files_record_attributes(struct written_files *files, const struct pushed_attributes *pushed)
{
	const struct fuse_attr *attributes = &pushed->attributes.attr;
	bool is_watched = pushed->attributes.attr_valid != 0;
	struct written_file *file = map_get(&files->by_nodeid, pushed->nodeid);
	if (file != NULL && (!is_watched || (file->size != attributes->size && !is_changing(files, file))))
		drop_written_file(files, pushed->nodeid);
	file = map_get(&files->by_nodeid, pushed->nodeid);
	if (file == NULL && is_watched && S_ISREG(attributes->mode) && attributes->size == 0) {
		file = allocate(1, sizeof *file);
		file->nodeid = pushed->nodeid;
		map_put(&files->by_nodeid, file->nodeid, file);
	}
	if (file != NULL)
		file->is_public = attributes->nlink > 0 && attributes->mode & (S_IRGRP | S_IROTH);
}

void move_to_list(struct written_file *file, struct file_list *list)
{
	if (file->list != NULL)
		LIST_UNLINK(file->list, file, link);
	file->list = list;
	if (list != NULL)
		LIST_APPEND(list, file, link);
}

static void apply_write(struct written_files *files, struct written_file *file,
                        const struct fuse_write_in *in)
{
	bool is_write_back = (in->write_flags & FUSE_WRITE_CACHE) != 0;
	uint64_t start = in->flags & O_APPEND && !is_write_back ? file->size : in->offset;
	uint64_t end = start + in->size;
	/* A write-back never extends a file. */
	if (is_write_back && end > file->size)
		end = file->size;
	if (end <= start)
		return;
	while (files->saved.first != NULL && is_store_over_budget(&files->store))
		drop_written_file(files, files->saved.first->nodeid);
	copy_write(&files->store, &file->content, start, (const uint8_t *)(in + 1), end - start);
	while (files->closed.first != NULL && is_store_full(&files->store))
		drop_written_file(files, files->closed.first->nodeid);
	file->has_random_writes |= start != file->size;
	if (end > file->size)
		file->size = end;
}

static void apply_fallocate(struct written_files *files, struct written_file *file,
                            const struct fuse_fallocate_in *in)
{
	uint64_t end = in->offset + in->length;
	if (in->mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE))
		copy_zero(&files->store, &file->content, in->offset, end);
	if (!(in->mode & FALLOC_FL_KEEP_SIZE) && end > file->size)
		file->size = end;
}

/* Applies a successful request for which changes_content is true. */
static void apply_change(struct written_files *files, struct written_file *file,
                         const struct fuse_in_header *header)
{
	const void *in = header + 1;
	move_to_list(file, NULL);
	/* Only after an append are the earlier blocks sure to be the same. */
	if (header->opcode != FUSE_WRITE || ((const struct fuse_write_in *)in)->offset < file->saved_bytes)
		file->saved_bytes = 0;
	if (header->opcode == FUSE_WRITE) {
		apply_write(files, file, in);
	} else if (header->opcode == FUSE_FALLOCATE) {
		apply_fallocate(files, file, in);
	} else {
		uint64_t size = header->opcode == FUSE_OPEN ? 0 : ((const struct fuse_setattr_in *)in)->size;
		if (size < file->size)
			copy_zero(&files->store, &file->content, size, UINT64_MAX);
		file->size = size;
	}
}

static bool is_worth_keeping(const struct written_files *files, const struct written_file *file)
{
	bool is_fast_stream = !file->has_random_writes && file->size > STREAM_BYTES_MAX &&
	                      files->wire->quantum.bytes >= FAST_QUANTUM_BYTES;
	return !is_fast_stream && !is_store_full(&files->store);
}

/*
 * Updates a file's copy for a request. A WRITE is applied at once, because most get no response. Other changes are
 * applied when they have succeeded.
 */
void written_files_record_request(struct written_files *files, const struct fuse_in_header *header)
{
	struct written_file *file = map_get(&files->by_nodeid, header->nodeid);
	if (file != NULL && header->opcode == FUSE_RELEASE && file->list == NULL && file->size > 0) {
		file->closed_ms = now_ms();
		move_to_list(file, &files->closed);
	}
	if (file == NULL || !changes_content(header))
		return;
	file->last_change = header->unique;
	if (header->opcode != FUSE_WRITE)
		return;
	apply_change(files, file, header);
	if (!is_worth_keeping(files, file))
		drop_written_file(files, file->nodeid);
}

/*
 * Returns true if the copy may already include a change that the file server performs after this one. The kernel
 * does not lock a file for O_TRUNC, so writes continue meanwhile.
 */
static bool is_overtaken(const struct written_file *file, uint64_t id)
{
	return file->last_change != 0 && file->last_change != id;
}

void written_files_record_response(struct written_files *files, const struct fuse_out_header *response)
{
	const struct pending_request *request = map_get(&files->pending->by_id, response->unique);
	struct written_file *file =
		request == NULL ? NULL : map_get(&files->by_nodeid, request->header.nodeid);
	if (file == NULL || !changes_content(&request->header))
		return;
	const struct fuse_write_in *in = (const void *)(&request->header + 1);
	const struct fuse_write_out *out = (const void *)(response + 1);
	bool is_write = request->header.opcode == FUSE_WRITE;
	if (response->error != 0 ||
	    (is_write && (response->len != sizeof *response + sizeof *out || out->size != in->size)))
		drop_written_file(files, file->nodeid);
	else if (!is_write && is_overtaken(file, response->unique))
		drop_written_file(files, file->nodeid);
	else if (!is_write)
		apply_change(files, file, &request->header);
}

void drop_written_file(struct written_files *files, uint64_t nodeid)
{
	struct written_file *file = map_get(&files->by_nodeid, nodeid);
	if (file == NULL)
		return;
	move_to_list(file, NULL);
	copy_drop_older(&files->store, &file->content, UINT64_MAX);
	map_remove(&files->by_nodeid, nodeid);
	free(file);
}
