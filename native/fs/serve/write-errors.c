/*
 * Reports deferred write errors. The remote node acknowledges a write before the data reaches the local disk,
 * so an error can only be reported later. The error is stored with the FUSE file handle through which the data
 * was written. Until the remote node releases that handle, each close of the handle fails, and so does each
 * fsync of the file.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "filesystem.h"

int get_write_error(const struct filesystem *fs, uint64_t handle)
{
	return (int)(intptr_t)map_get(&fs->write_errors, handle);
}

void clear_write_error(struct filesystem *fs, struct inode *inode, uint64_t handle)
{
	if (get_write_error(fs, handle) != 0 && inode->failed_handle_count > 0)
		inode->failed_handle_count -= 1;
	map_put(&fs->write_errors, handle, NULL);
}

/*
 * Reports the failure to the agent, in an unsolicited line on standard output (ID 0; see control.c), because many
 * programs ignore the result of close(2).
 */
static void report_failed_write(const struct inode *inode, int error)
{
	char path[PATH_MAX];
	if (!inode_path(inode, path))
		strcpy(path, "a file");
	send_to_agent(0, "%s could not be written on the local node: %s", path, strerror(error));
}

void record_write_error(struct filesystem *fs, struct inode *inode, uint64_t handle, int error)
{
	/* The remote page cache now holds data that the file lacks. */
	inode->is_cached_remotely = true;
	invalidate_inode(fs, inode);
	if (get_write_error(fs, handle) != 0)
		return;
	map_put(&fs->write_errors, handle, (void *)(intptr_t)error);
	inode->failed_handle_count += 1;
	inode->write_error = error;
	report_failed_write(inode, error);
}

void close_write_descriptor(struct filesystem *fs, struct inode *inode)
{
	if (inode->write_descriptor < 0)
		return;
	inode->close_epoch = fs->epoch;
	/* A network filesystem may not report a full disk until the close. */
	if (inode_close_descriptor(&fs->inodes, &inode->write_descriptor) < 0)
		record_write_error(fs, inode, inode->write_handle, errno);
}

void switch_write_handle(struct filesystem *fs, struct inode *inode, uint64_t handle)
{
	if (inode->write_descriptor >= 0 && inode->write_handle != handle) {
		/* Network filesystems flush on each close, even of a duplicate descriptor. */
		int duplicate = fcntl(inode->write_descriptor, F_DUPFD_CLOEXEC, 0);
		if (duplicate < 0 || close(duplicate) < 0)
			record_write_error(fs, inode, inode->write_handle, errno);
	}
	inode->write_handle = handle;
}
