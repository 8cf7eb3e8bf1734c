/* Handles WRITE, FLUSH and FALLOCATE. This is where a remote command's data is written to the local disk. */
#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>

#include "request.h"

/* Writes the request's data, and counts the bytes in `*written`. Returns 0 or an errno value. */
static int write_all(int descriptor, const struct request *request, size_t *written)
{
	const struct fuse_write_in *in = request->in;
	while (*written < in->size) {
		struct iovec unwritten = {(void *)(request->payload + *written), in->size - *written};
		off_t at = (off_t)(in->offset + *written);
		ssize_t count =
			pwritev2(descriptor, &unwritten, 1, at, in->flags & O_APPEND ? RWF_APPEND : 0);
		if (count <= 0)
			return count < 0 ? errno : EIO;
		*written += (size_t)count;
	}
	return 0;
}

static int write_through_handle(struct filesystem *fs, const struct request *request, struct handle *handle,
                                size_t *written)
{
	const struct fuse_write_in *in = request->in;
	struct inode *inode = handle->inode;
	bool is_append = (in->flags & O_APPEND) != 0;
	bool is_overwrite =
		!handle->was_empty && !is_append && in->offset < inode->cached_attributes.stx_size;
	int error = is_overwrite ? check_destruction(fs->server, handle->command, inode) : 0;
	if (error != 0)
		return error;
	open_inode(fs, inode);
	int descriptor = get_handle_descriptor(fs, handle);
	if (descriptor < 0)
		return errno;
	/* As for O_TRUNC in do_open. */
	if (!handle->is_dirty && inode->is_on_system_mount)
		report_program_change(fs, inode);
	handle->is_dirty = true;
	clear_setid_bits(fs, request);
	if (!(in->write_flags & FUSE_WRITE_CACHE))
		error = BLOCKING_CALL(fs, write_all(descriptor, request, written));
	else if ((error = store_write_back(fs, request, handle)) == 0)
		*written = in->size;
	refresh_after_write(fs, inode);
	/* A write-back stores only the changed bytes, so it may have left a gap as it was. */
	if (!(in->write_flags & FUSE_WRITE_CACHE))
		record_rewrite(fs->server, handle, (struct byte_range){in->offset, in->offset + *written},
		               is_append);
	/* If another process has appended too, the remote kernel has cached the data at the wrong offset. */
	if (is_append && inode->cached_attributes.stx_size != in->offset + *written)
		invalidate_inode(fs, inode);
	return error;
}

/*
 * There are three kinds of WRITE. One that the remote node has already acknowledged (WRITE_BEHIND_FLAG) gets no
 * response. A write-back from the page cache (FUSE_WRITE_CACHE) gets one, but no program is waiting for it. Only
 * the result of any other write reaches the program.
 */
int do_write(struct filesystem *fs, struct request *request)
{
	const struct fuse_write_in *in = request->in;
	struct handle *handle = find_handle(fs, request->inode, in->fh);
	if (handle == NULL || in->size > request->payload_length)
		return EBADF;
	bool is_awaited = !(in->write_flags & (WRITE_BEHIND_FLAG | FUSE_WRITE_CACHE));
	size_t written = 0;
	int error = handle->error != 0 ? handle->error : write_through_handle(fs, request, handle, &written);
	/* As locally, a short write is not an error. The program gets the error if it writes the rest. */
	if (is_awaited && written > 0)
		error = 0;
	if (error != 0)
		record_failed_write(fs, handle,
		                    (struct byte_range){in->offset + written, in->offset + in->size}, error,
		                    is_awaited);
	if (in->write_flags & WRITE_BEHIND_FLAG)
		return NO_RESPONSE;
	if (is_awaited) {
		report_to_program(fs->server, handle->command, handle->inode, handle);
		update_write_credit(fs, handle->descriptor);
	}
	push_attributes(fs, handle->inode);
	struct fuse_write_out *out = init_response(request, sizeof *out);
	out->size = (uint32_t)written;
	return error;
}

int do_flush(struct filesystem *fs, struct request *request)
{
	const struct fuse_flush_in *in = request->in;
	struct inode *inode = request->inode;
	struct handle *handle = find_handle(fs, inode, in->fh);
	/* Flush before unlocking, so that on a network filesystem the next owner of the lock sees the data. */
	if (handle != NULL && handle->is_dirty) {
		flush_handle(fs, handle);
		open_inode(fs, inode);
		reconcile_remote_change(fs, inode, 0);
	}
	drop_locks(fs, inode->nodeid, in->lock_owner);
	return handle == NULL ? 0 : handle->error;
}

int do_fallocate(struct filesystem *fs, struct request *request)
{
	const struct fuse_fallocate_in *in = request->in;
	struct handle *handle = find_handle(fs, request->inode, in->fh);
	if (handle == NULL)
		return EBADF;
	/* All other modes remove, zero or shift data. */
	bool is_destructive = (in->mode & ~(uint32_t)FALLOC_FL_KEEP_SIZE) != 0 && !handle->was_empty;
	int error = is_destructive ? check_destruction(fs->server, handle->command, handle->inode) : 0;
	if (error != 0)
		return error;
	open_inode(fs, handle->inode);
	clear_setid_bits(fs, request);
	int descriptor = get_handle_descriptor(fs, handle);
	if (descriptor < 0 ||
	    BLOCKING_CALL(fs, fallocate(descriptor, (int)in->mode, (off_t)in->offset, (off_t)in->length)) < 0)
		error = errno;
	refresh_and_push_attributes(fs, handle->inode);
	update_write_credit(fs, handle->descriptor);
	return error;
}
