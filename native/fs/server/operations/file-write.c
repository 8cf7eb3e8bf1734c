/*
 * Handles WRITE, FLUSH and FALLOCATE. This is where a remote command's data is written to the local disk.
 * fsync(2), syncfs(2) and sync(2) can take seconds, so each call runs in a thread of its own (offload_call).
 */
#include "file-write.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "locks.h"
#include "owner-changes.h"
#include "server/cache/invalidation.h"
#include "server/coherence/other-writers.h"
#include "server/coherence/program-changes.h"
#include "server/coherence/remote-changes.h"
#include "server/runtime/blocking-call.h"
#include "server/state/failed-writes.h"
#include "server/state/handles.h"
#include "server/state/write-back.h"
#include "server/state/write-credit.h"
#include "server/tree/open-inode.h"
#include "wire/wire.h"

/* Writes the request's data, and counts the bytes in `*written`. Returns 0 or an errno value. */
static int write_all(int descriptor, const struct write_args *in, size_t *written)
{
	while (*written < in->size) {
		struct iovec unwritten = {(void *)(in->data + *written), in->size - *written};
		off_t at = (off_t)(in->offset + *written);
		ssize_t count = pwritev2(descriptor, &unwritten, 1, at, in->is_append ? RWF_APPEND : 0);
		if (count <= 0)
			return count < 0 ? errno : EIO;
		*written += (size_t)count;
	}
	return 0;
}

static int write_through_handle(struct filesystem *fs, const struct request *request, struct handle *handle,
                                const struct write_args *in, size_t *written)
{
	struct inode *inode = handle->inode;
	bool is_overwrite = !handle->was_empty && !in->is_append && in->offset < inode->status.stx_size;
	int error = is_overwrite ? check_destruction(fs->server->failed_writes, handle->command, inode) : 0;
	if (error != 0)
		return error;
	open_inode(fs, inode);
	int descriptor = get_handle_descriptor(fs, handle);
	if (descriptor < 0)
		return errno;
	/* As for O_TRUNC in do_open. */
	if (!handle->is_dirty && inode->remote.is_on_system_mount)
		report_program_change(fs, inode);
	handle->is_dirty = true;
	clear_setid_bits(fs, request);
	if (!in->is_write_back)
		error = BLOCKING_CALL(fs, write_all(descriptor, in, written));
	else if ((error = store_write_back(fs, handle, in)) == 0)
		*written = in->size;
	refresh_after_write(fs, inode);
	/* A write-back stores only the changed bytes, so it may have left a gap as it was. */
	if (!in->is_write_back)
		record_rewrite(fs->server->failed_writes, handle,
		               (struct byte_range){in->offset, in->offset + *written}, in->is_append);
	/* If another process has appended too, the remote kernel has cached the data at the wrong offset. */
	if (in->is_append && inode->status.stx_size != in->offset + *written)
		invalidate_inode(fs, inode);
	return error;
}

/*
 * Performs a WRITE, of which there are three kinds. One that the remote node has already acknowledged
 * (WRITE_BEHIND_FLAG) gets no response. A write-back from the page cache (FUSE_WRITE_CACHE) gets one, but no program
 * is waiting for it. Only the result of any other write reaches the program.
 */
int do_write(struct filesystem *fs, struct request *request, const struct write_args *in)
{
	struct handle *handle = find_handle(fs->handles, request->inode, in->handle);
	if (handle == NULL)
		return EBADF;
	bool is_awaited = !in->is_acknowledged && !in->is_write_back;
	size_t written = 0;
	int error =
		handle->error != 0 ? handle->error : write_through_handle(fs, request, handle, in, &written);
	/* As locally, a short write is not an error. The program gets the error if it writes the rest. */
	if (is_awaited && written > 0)
		error = 0;
	if (error != 0)
		record_failed_write(fs, handle,
		                    (struct byte_range){in->offset + written, in->offset + in->size}, error,
		                    is_awaited);
	if (in->is_acknowledged)
		return NO_RESPONSE;
	if (is_awaited) {
		report_to_program(fs->server->failed_writes, handle->command, handle->inode, handle);
		update_write_credit(fs, handle->descriptor);
	}
	push_attributes(fs, handle->inode);
	struct fuse_write_out *out = init_response(request, sizeof *out);
	out->size = (uint32_t)written;
	return error;
}

int do_flush(struct filesystem *fs, struct request *request, const struct fuse_flush_in *in)
{
	struct inode *inode = request->inode;
	struct handle *handle = find_handle(fs->handles, inode, in->fh);
	/* Flush before unlocking, so that on a network filesystem the next owner of the lock sees the data. */
	if (handle != NULL && handle->is_dirty) {
		flush_handle(fs, handle);
		open_inode(fs, inode);
		reconcile_remote_change(fs, inode, 0);
	}
	drop_locks(fs, inode->nodeid, in->lock_owner);
	return handle == NULL ? 0 : handle->error;
}

int do_fallocate(struct filesystem *fs, struct request *request, const struct fuse_fallocate_in *in)
{
	struct handle *handle = find_handle(fs->handles, request->inode, in->fh);
	if (handle == NULL)
		return EBADF;
	/* All other modes remove, zero or shift data. */
	bool is_destructive = (in->mode & ~(uint32_t)FALLOC_FL_KEEP_SIZE) != 0 && !handle->was_empty;
	int error = is_destructive
	                    ? check_destruction(fs->server->failed_writes, handle->command, handle->inode)
	                    : 0;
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

static int call_fsync(int descriptor, const char *name)
{
	(void)name;
	return fsync(descriptor) < 0 ? errno : 0;
}

static int call_syncfs(int descriptor, const char *name)
{
	(void)name;
	return syncfs(descriptor) < 0 ? errno : 0;
}

static int call_sync(int descriptor, const char *name)
{
	(void)descriptor, (void)name;
	sync();
	return 0;
}

/* Returns a new descriptor through which the inode can be synced, or -1 with errno set. */
static int open_for_sync(struct filesystem *fs, struct inode *inode, struct handle *handle)
{
	if (handle != NULL && get_handle_descriptor(fs, handle) >= 0)
		return fcntl(handle->descriptor, F_DUPFD_CLOEXEC, 0);
	if (!S_ISDIR(inode->status.stx_mode))
		return open_contents(fs, inode, O_RDONLY);
	errno = enter_directory(fs, inode);
	return errno != 0 ? -1 : open(proc_fd_path(inode).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int do_fsync(struct filesystem *fs, struct request *request, const struct fuse_fsync_in *in)
{
	struct inode *inode = request->inode;
	struct handle *handle = find_handle(fs->handles, inode, in->fh);
	if (request->is_resumed) {
		int error = request->offload_error;
		/* The kernel has dropped the data that it could not write, so a second fsync must not succeed. */
		if (error != 0 && error != EINVAL && handle != NULL)
			record_failed_write(fs, handle, WHOLE_FILE, error, true);
		return error;
	}
	/* fsync covers the whole file, so it reports the command's lost writes through any handle. */
	int error = report_to_program(fs->server->failed_writes,
	                              handle != NULL ? handle->command : request->command, inode, NULL);
	if (handle != NULL && handle->error != 0)
		error = handle->error;
	if (error != 0)
		return error;
	if (handle != NULL)
		update_write_credit(fs, handle->descriptor);
	int descriptor = open_for_sync(fs, inode, handle);
	return descriptor < 0 ? errno : offload_call(fs, request, call_fsync, descriptor, NULL);
}

int do_syncfs(struct filesystem *fs, struct request *request, const struct fuse_ioctl_in *in)
{
	if (request->is_resumed) {
		init_response(request, sizeof(struct fuse_ioctl_out));
		/* Success would say that all of the command's data is on the disk. */
		int error = request->offload_error;
		return error != 0 ? error
		                  : check_destruction(fs->server->failed_writes, request->command, NULL);
	}
	int descriptor = open_for_sync(fs, request->inode, request->inode->handles);
	return descriptor < 0 ? errno
	                      : offload_call(fs, request, in->cmd == SYNC_IOCTL ? call_sync : call_syncfs,
	                                     descriptor, NULL);
}
