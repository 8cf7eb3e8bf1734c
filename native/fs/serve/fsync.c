/* Handles FSYNC. Flushing a file to disk can take seconds, so the call runs in its own thread (offload.c). */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "request.h"

static int call_fsync(int descriptor, const char *name)
{
	(void)name;
	return fsync(descriptor) < 0 ? errno : 0;
}

int do_fsync(struct filesystem *fs, struct request *request)
{
	const struct fuse_fsync_in *in = request->in;
	struct inode *inode = request->inode;
	if (request->task->is_resumed)
		return request->task->offload_error;
	if (!S_ISREG(inode->cached_attributes.stx_mode))
		return 0;
	switch_write_handle(fs, inode, in->fh);
	/* fsync covers the whole file, so it reports a failed write no matter which handle made that write. */
	if (inode->failed_handle_count > 0)
		return inode->write_error;
	int descriptor = inode->write_descriptor >= 0 ? fcntl(inode->write_descriptor, F_DUPFD_CLOEXEC, 0)
	                                              : open_contents(fs, inode, O_RDONLY);
	return descriptor < 0 ? errno : offload_call(fs, request, call_fsync, descriptor, NULL);
}
