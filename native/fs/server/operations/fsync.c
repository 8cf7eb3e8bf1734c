/*
 * Handles fsync(2), syncfs(2) and sync(2). Flushing to disk can take seconds, so each call runs in a thread of its own
 * (offload.c).
 */
#include "fsync.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "offload.h"
#include "server/coherence/other-writers.h"
#include "server/state/failed-writes.h"
#include "server/state/handles.h"
#include "server/state/write-credit.h"
#include "server/tree/open-inode.h"
#include "wire/wire.h"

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
