/* Handles READ and LSEEK. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "request.h"

/* Returns a new descriptor for reading, or -1 with errno set. A handle stays readable whatever the file's mode. */
static int open_for_reading(struct filesystem *fs, struct inode *inode, uint64_t handle_id)
{
	const struct handle *handle = find_handle(fs, inode, handle_id);
	if (handle == NULL || (handle->flags & O_ACCMODE) != O_RDWR || open_inode(fs, inode) != 0 ||
	    handle->descriptor < 0)
		return open_contents(fs, inode, O_RDONLY);
	return fcntl(handle->descriptor, F_DUPFD_CLOEXEC, 0);
}

int do_read(struct filesystem *fs, struct request *request)
{
	const struct fuse_read_in *in = request->in;
	if (in->size > DATA_BYTES_MAX)
		return EINVAL;
	errno = find_lost_write(fs->server, request->command, request->inode);
	int descriptor = errno != 0 ? -1 : open_for_reading(fs, request->inode, in->fh);
	int error = descriptor < 0 ? errno : 0;
	/* The file was replaced while its descriptor was closed. */
	if (error == ESTALE)
		report_program_change(fs, request->inode);
	if (error != 0)
		return error;
	/*
	 * Put an inotify watch on the file itself. The file may have a hard link in an unwatched directory, and
	 * a write through that link would go unnoticed. Without a watch, the kernel must stop trusting the cached
	 * attributes, so that it revalidates the file on each open.
	 */
	if (!watch_inode(fs, request->inode) &&
	    is_change_detectable(request->inode, &request->inode->cached_attributes))
		invalidate_inode(fs, request->inode);
	record_read(request->inode);
	record_program_use(fs, request->inode);
	while (request->out_length < in->size) {
		size_t length = request->out_length;
		ssize_t count = pread(descriptor, (uint8_t *)request->out + length, in->size - length,
		                      (off_t)(in->offset + length));
		if (count < 0)
			error = errno;
		if (count <= 0)
			break;
		request->out_length += (size_t)count;
	}
	/* The read has updated the atime, so the kernel will request the attributes. */
	struct statx status;
	if (stat_file(descriptor, "", &status) == 0) {
		record_sent_attributes(fs, request->inode, &status);
		push_attributes(fs, request->inode);
	}
	close(descriptor);
	if (error != 0 || !matches_cached_hash(request, request->out, request->out_length))
		return error;
	struct fuse_out_header header = {
		.len = (uint32_t)(sizeof header + request->out_length),
		.unique = request->header->unique,
	};
	send_message(fs->server, MESSAGE_NOT_MODIFIED, &header, sizeof header, NULL, 0);
	return NO_RESPONSE;
}

/*
 * Handles LSEEK, which the kernel sends for SEEK_DATA and SEEK_HOLE. Programs use those to copy sparse files.
 */
int do_lseek(struct filesystem *fs, struct request *request)
{
	const struct fuse_lseek_in *in = request->in;
	int descriptor = open_for_reading(fs, request->inode, in->fh);
	if (descriptor < 0)
		return errno;
	off_t offset = lseek(descriptor, (off_t)in->offset, (int)in->whence);
	int error = offset < 0 ? errno : 0;
	close(descriptor);
	struct fuse_lseek_out *out = init_response(request, sizeof *out);
	out->offset = (uint64_t)offset;
	return error;
}
