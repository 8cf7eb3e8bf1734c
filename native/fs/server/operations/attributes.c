/* Handles GETATTR, SETATTR and STATFS. */
#include "attributes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "fetch.h"
#include "owner-changes.h"
#include "server/access/export-policy.h"
#include "server/access/ownership.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/coherence/local-changes.h"
#include "server/coherence/other-writers.h"
#include "server/coherence/remote-changes.h"
#include "server/coherence/revalidation.h"
#include "server/coherence/watch-eviction.h"
#include "server/inodes/file-status.h"
#include "server/runtime/blocking-call.h"
#include "server/state/failed-writes.h"
#include "server/state/handles.h"
#include "server/tree/open-inode.h"

static int respond_with_attributes(struct filesystem *fs, struct request *request)
{
	struct inode *inode = request->inode;
	struct fuse_attr_out *out = init_response(request, sizeof *out);
	struct statx status;
	int error = open_inode(fs, inode);
	if (error != 0)
		return error;
	restore_watch(fs, inode);
	error = stat_file(inode->descriptor, "", &status);
	if (error != 0)
		return error;
	out->attr_valid =
		is_change_detectable(inode, &status) && !has_setid_bits(&status) ? FOREVER_SECONDS : 0;
	record_sent_attributes(fs, inode, &status);
	to_fuse_attributes(fs, inode, &status, &out->attr);
	return 0;
}

/*
 * Flushes all of an inode's handles, because GETATTR and SETATTR flush the file, as on NFS. The remote node may send
 * no FLUSH for the writes so far.
 */
static void flush_handles(struct filesystem *fs, const struct inode *inode)
{
	for (struct handle *each = inode->handles; each != NULL; each = each->next)
		flush_handle(fs, each);
}

/*
 * Revalidates the content of a file that is about to be opened. This request takes the place of the fetch that would
 * follow the open, so it pushes the same.
 */
static void revalidate_for_open(struct filesystem *fs, const struct request *request)
{
	revalidate_content(fs, request->inode);
	if (!request->inode->remote.has_content)
		return;
	push_attributes(fs, request->inode);
	push_readahead(fs, request->inode, request->header->pid, false);
}

int do_getattr(struct filesystem *fs, struct request *request, const struct fuse_getattr_in *in)
{
	flush_handles(fs, request->inode);
	int lost_error = find_lost_write(fs->server->failed_writes, request->command, request->inode);
	if (lost_error == 0 && needs_revalidation(request->inode))
		revalidate_for_open(fs, request);
	if (lost_error == 0)
		return respond_with_attributes(fs, request);
	/*
	 * Before a read beyond the end of the file, the kernel requests expired attributes with the handle. Fail, so
	 * that the lost data does not look like the end of the file.
	 */
	if (in->getattr_flags & FUSE_GETATTR_FH)
		return lost_error;
	int error = respond_with_attributes(fs, request);
	((struct fuse_attr_out *)request->out)->attr_valid = 0;
	return error;
}

static int set_mode(struct filesystem *fs, struct inode *inode, mode_t mode)
{
	/* The new mode may forbid reopening an evicted handle. */
	for (struct handle *each = inode->handles; each != NULL; each = each->next)
		if (each->command->is_running)
			get_handle_descriptor(fs, each);
	if (!(mode & S_IRUSR))
		retain_read_access(fs, inode);
	return BLOCKING_CALL(fs, chmod(proc_fd_path(inode).text, mode));
}

static int set_size(struct filesystem *fs, const struct request *request, const struct fuse_setattr_in *in)
{
	struct inode *inode = request->inode;
	struct handle *handle = in->valid & FATTR_FH ? find_handle(fs->handles, inode, in->fh) : NULL;
	bool is_destructive = in->size < inode->status.stx_size && (handle == NULL || !handle->was_empty);
	errno = is_destructive ? check_destruction(fs->server->failed_writes, request->command, inode) : 0;
	if (errno != 0 || (handle != NULL && get_handle_descriptor(fs, handle) < 0))
		return -1;
	clear_setid_bits(fs, request);
	if ((handle != NULL ? BLOCKING_CALL(fs, ftruncate(handle->descriptor, (off_t)in->size))
	                    : BLOCKING_CALL(fs, truncate(proc_fd_path(inode).text, (off_t)in->size))) < 0)
		return -1;
	record_truncation(fs->server->failed_writes, request->command, inode, in->size);
	return 0;
}

static struct timespec to_timespec(uint32_t valid, uint32_t set_flag, uint32_t now_flag, uint64_t seconds,
                                   uint32_t nanoseconds)
{
	if (valid & now_flag)
		return (struct timespec){.tv_nsec = UTIME_NOW};
	if (valid & set_flag)
		return (struct timespec){(time_t)seconds, nanoseconds};
	return (struct timespec){.tv_nsec = UTIME_OMIT};
}

static int set_times(struct filesystem *fs, const struct inode *inode, const struct fuse_setattr_in *in)
{
	struct timespec times[] = {
		to_timespec(in->valid, FATTR_ATIME, FATTR_ATIME_NOW, in->atime, in->atimensec),
		to_timespec(in->valid, FATTR_MTIME, FATTR_MTIME_NOW, in->mtime, in->mtimensec),
	};
	struct inode *directory = inode->dentries.first == NULL ? NULL : inode->dentries.first->directory;
	if (!S_ISLNK(inode->status.stx_mode) || directory == NULL || open_inode(fs, directory) != 0)
		return BLOCKING_CALL(fs, utimensat(AT_FDCWD, proc_fd_path(inode).text, times, 0));
	/* A stand-in may free the dentry. */
	char name[NAME_MAX + 1];
	snprintf(name, sizeof name, "%s", inode->dentries.first->name);
	return BLOCKING_CALL(fs, utimensat(directory->descriptor, name, times, AT_SYMLINK_NOFOLLOW));
}

int do_setattr(struct filesystem *fs, struct request *request, const struct fuse_setattr_in *in)
{
	const uint32_t time_flags = FATTR_ATIME | FATTR_MTIME | FATTR_ATIME_NOW | FATTR_MTIME_NOW;
	struct inode *inode = request->inode;
	int error = open_inode(fs, inode);
	if (error != 0)
		return error;
	error = check_write(fs, inode);
	if (error == 0 && in->valid & FATTR_MODE)
		error = check_mode_change(fs, inode, in->mode);
	if (error != 0)
		return error;
	flush_handles(fs, inode);
	if ((in->valid & FATTR_MODE && set_mode(fs, inode, in->mode & 07777) < 0) ||
	    (errno = set_owner(fs, request, in)) != 0 ||
	    (in->valid & FATTR_SIZE && set_size(fs, request, in) < 0) ||
	    (in->valid & time_flags && set_times(fs, inode, in) < 0))
		return errno;
	inode->access.is_probed = false;
	/* The kernel applies a truncation to its own cache, and SQLite truncates after each checkpoint. */
	if (in->valid & FATTR_SIZE && !inode->remote.is_on_system_mount)
		refresh_after_write(fs, inode);
	/* A new mtime alone must not count as new content (program-changes.c). */
	struct statx status;
	if (in->valid & time_flags && stat_file(inode->descriptor, "", &status) == 0)
		inode->status.stx_mtime = status.stx_mtime;
	if (!(in->valid & FATTR_SIZE))
		adopt_metadata_change(fs, inode);
	error = respond_with_attributes(fs, request);
	record_remote_change(fs, inode);
	push_attributes(fs, inode);
	return error;
}

int do_statfs(struct filesystem *fs, struct request *request)
{
	struct statfs status;
	int error = open_inode(fs, request->inode);
	if (error != 0)
		return error;
	if (fstatfs(request->inode->descriptor, &status) < 0)
		return errno;
	struct fuse_statfs_out *out = init_response(request, sizeof *out);
	out->st = (struct fuse_kstatfs){
		.blocks = status.f_blocks,
		.bfree = status.f_bfree,
		.bavail = status.f_bavail,
		.files = status.f_files,
		.ffree = status.f_ffree,
		.bsize = (uint32_t)status.f_bsize,
		.namelen = (uint32_t)status.f_namelen,
		.frsize = (uint32_t)status.f_frsize,
	};
	return 0;
}

int do_watch(struct filesystem *fs, struct request *request, const struct fuse_ioctl_in *in)
{
	struct inode *inode = request->inode;
	uint32_t id = request->command->id;
	/* A daemon may keep watching after its command has exited. */
	if (request->header->pid & DAEMON_BIT)
		map_put(&inode->watch.watchers, 0, (void *)1);
	if (in->arg & WATCH_FAILED_FLAG && id == 0) {
		warn_watchers(fs, inode);
	} else if (in->arg & WATCH_FAILED_FLAG || open_inode(fs, inode) != 0 || !watch_inode(fs, inode)) {
		warn_watcher(fs, id);
	} else {
		map_put(&inode->watch.watchers, id, (void *)((uintptr_t)id + 1));
		/* The node has not waited, and the file has changed while the request was on its way. */
		if (request->header->unique == 0 && inode->dentries.first == NULL && inode->mount == NULL)
			send_removal_event(fs, inode, inode);
		else if (request->header->unique == 0 && !inode->remote.is_cached)
			send_file_event(fs, inode, "", IN_MODIFY);
	}
	init_response(request, sizeof(struct fuse_ioctl_out));
	return request->header->unique == 0 ? NO_RESPONSE : 0;
}
