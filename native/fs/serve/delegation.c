/*
 * Delegates a file to the remote node once nothing else can reach it: the node has created it, it has no name, and no
 * other process has it open. The node then keeps the file's changes to itself (mount/written-files.h). It needs no
 * permission for that, and returns the content with ordinary requests, so the file server's part is only to tell.
 */
#include <fcntl.h>

#include "clock.h"
#include "request.h"

/*
 * A file that has had a name for longer is not delegated. Other file servers reveal their readers to the lease test
 * for twice as long.
 */
enum { NAMED_MS_MAX = 5 * 1000 };

void delegate_file(struct filesystem *fs, const struct handle *handle, bool is_linkable)
{
	struct inode *inode = handle->inode;
	const struct statx *status = &inode->cached_attributes;
	/*
	 * The upload must be able to open the file. And on a nearly full disk, each write must fail exactly as it
	 * would locally.
	 */
	if (!(status->stx_mode & S_IWUSR) || inode->descriptor < 0 || check_write(fs, inode) != 0 ||
	    fs->write_credit_bytes == 0 || handle->error != 0)
		return;
	struct delegated_file message = {
		.pushed = {.nodeid = inode->nodeid, .request_count = fs->request_count},
		.command = handle->command->id,
		.is_linkable = is_linkable,
	};
	to_fuse_attributes(fs, inode, status, &message.pushed.attributes.attr);
	inode->is_delegated = true;
	send_message(fs->server, MESSAGE_DELEGATED, &message, sizeof message, NULL, 0);
}

void delegate_if_unshared(struct filesystem *fs, struct inode *inode)
{
	const struct handle *handle = inode->handles;
	if (handle == NULL || handle->descriptor < 0 || inode->cached_attributes.stx_nlink > 0 ||
	    inode->created_ms == 0 || now_ms() - inode->created_ms > NAMED_MS_MAX)
		return;
	/* A write lease is granted only if no other descriptor is open (fcntl(2)). */
	if (fcntl(handle->descriptor, F_SETLEASE, F_WRLCK) < 0)
		return;
	fcntl(handle->descriptor, F_SETLEASE, F_UNLCK);
	delegate_file(fs, handle, false);
}

bool may_be_delegated_elsewhere(const struct inode *inode)
{
	const struct statx *status = &inode->cached_attributes;
	return S_ISREG(status->stx_mode) && !inode->is_created_remotely &&
	       status->stx_ctime.tv_sec >= (wall_clock_ms() - 2 * NAMED_MS_MAX) / 1000;
}
