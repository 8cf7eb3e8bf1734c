/*
 * Handles CREATE, WRITE, FLUSH and FALLOCATE. This is where a remote command's data is written to the local
 * disk.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include "request.h"

/*
 * Returns true if `descriptor` refers to the regular file `inode`. Another process may have replaced the file,
 * even by a FIFO.
 */
static bool is_descriptor_of(const struct inode *inode, int descriptor)
{
	struct statx opened;
	return S_ISREG(inode->cached_attributes.stx_mode) && stat_file(descriptor, "", &opened) == 0 &&
	       is_same_file(&inode->cached_attributes, &opened);
}

/* Builds the response to CREATE. Takes ownership of `descriptor`, which refers to the new file. */
static int respond_to_create(struct filesystem *fs, struct request *request, const char *name, int descriptor)
{
	struct {
		struct fuse_entry_out entry;
		struct fuse_open_out open;
	} *out = init_response(request, sizeof *out);
	struct inode *directory = request->inode;
	int error = lookup_entry(fs, directory, name, &out->entry);
	struct inode *inode = inode_find(&fs->inodes, out->entry.nodeid);
	if (error == 0 && inode != NULL && !is_descriptor_of(inode, descriptor)) {
		/* ESTALE makes the kernel repeat the lookup. */
		error = ESTALE;
		forget_inode(fs, inode, 1);
		inode = NULL;
	}
	uint64_t handle = CREATED_HANDLE_BIT | request->header->unique;
	if (inode == NULL || inode->write_descriptor >= 0) {
		close(descriptor);
	} else {
		/* Retain the descriptor, because the file's mode may forbid reopening it. */
		inode_set_descriptor(&fs->inodes, &inode->write_descriptor, descriptor);
		inode->write_handle = handle;
	}
	if (inode != NULL) {
		inode->is_created_remotely = true;
		inode->close_epoch = fs->epoch;
		record_remote_change(fs, inode);
		refresh_and_push_attributes(fs, directory);
		/* The kernel repeatedly requests the size while the file is being written. */
		push_attributes(fs, inode);
	}
	out->open = (struct fuse_open_out){.fh = handle, .open_flags = FOPEN_KEEP_CACHE};
	return error;
}

int do_create(struct filesystem *fs, struct request *request)
{
	const struct fuse_create_in *in = request->in;
	const char *name;
	int error = read_and_check_name(fs, request, request->inode, true, &name);
	if (error != 0)
		return error;
	int descriptor = openat(request->inode->descriptor, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC,
	                        in->mode & 07777);
	if (descriptor >= 0) {
		chown_to_creator(request, descriptor, "");
		return respond_to_create(fs, request, name, descriptor);
	}
	/*
	 * EEXIST means that a local process created the file first. Unless the open is exclusive, return
	 * ESTALE, which makes the kernel repeat the lookup and open that file.
	 */
	return errno == EEXIST && !(in->flags & O_EXCL) ? ESTALE : errno;
}

static int write_all(int descriptor, const struct request *request, const struct fuse_write_in *in)
{
	if (in->size > request->payload_length)
		return EIO;
	bool is_append = (in->flags & O_APPEND) != 0;
	for (size_t written = 0; written < in->size;) {
		struct iovec unwritten = {(void *)(request->payload + written), in->size - written};
		off_t at = (off_t)(in->offset + written);
		ssize_t count = pwritev2(descriptor, &unwritten, 1, at, is_append ? RWF_APPEND : 0);
		if (count < 0)
			return errno;
		written += (size_t)count;
	}
	return 0;
}

/*
 * Handles WRITE. A request that comes directly from write(2) gets no response, because the remote node has
 * already reported success to its kernel. Only a write-back from the remote page cache (FUSE_WRITE_CACHE) gets
 * one.
 */
int do_write(struct filesystem *fs, struct request *request)
{
	const struct fuse_write_in *in = request->in;
	struct inode *inode = request->inode;
	/*
	 * A write-back uses a temporary descriptor, because the request may arrive after the remote process has
	 * closed the file. Nothing would then close a retained descriptor, and a file that is open for writing
	 * cannot be executed (ETXTBSY).
	 */
	bool is_write_back = (in->write_flags & FUSE_WRITE_CACHE) != 0;
	open_inode(fs, inode);
	switch_write_handle(fs, inode, in->fh);
	int descriptor = acquire_write_descriptor(fs, inode);
	int error = descriptor < 0 ? errno : write_all(descriptor, request, in);
	if (is_write_back)
		error = release_write_descriptor(fs, inode, descriptor, error);
	else if (descriptor != inode->write_descriptor)
		inode_set_descriptor(&fs->inodes, &inode->write_descriptor, descriptor);
	refresh_after_write(fs, inode);
	if (error != 0)
		record_write_error(fs, inode, in->fh, error);
	else if (in->flags & O_APPEND && inode->cached_attributes.stx_size != in->offset + in->size)
		/*
		 * Another process has appended too, so the remote kernel has cached the data at the wrong
		 * offset.
		 */
		invalidate_inode(fs, inode);
	if (!is_write_back)
		return NO_RESPONSE;
	struct fuse_write_out *out = init_response(request, sizeof *out);
	out->size = in->size;
	return error;
}

int do_flush(struct filesystem *fs, struct request *request)
{
	const struct fuse_flush_in *in = request->in;
	struct inode *inode = request->inode;
	open_inode(fs, inode);
	/* Close before unlocking, so that on a network filesystem the next owner of the lock sees the data. */
	close_write_descriptor(fs, inode);
	drop_locks(fs, inode->nodeid, in->lock_owner);
	reconcile_remote_change(fs, inode, 0);
	/*
	 * Read the inotify events immediately. This minimizes the window in which another process's close event
	 * could be mistaken for the file server's own close above.
	 */
	handle_local_changes(fs);
	return get_write_error(fs, in->fh);
}

int do_fallocate(struct filesystem *fs, struct request *request)
{
	const struct fuse_fallocate_in *in = request->in;
	int descriptor = acquire_write_descriptor(fs, request->inode);
	bool is_done = descriptor >= 0 &&
	               fallocate(descriptor, (int)in->mode, (off_t)in->offset, (off_t)in->length) == 0;
	int error = release_write_descriptor(fs, request->inode, descriptor, is_done ? 0 : errno);
	refresh_and_push_attributes(fs, request->inode);
	return error;
}
