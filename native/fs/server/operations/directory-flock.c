/*
 * Handles flock(2) on directories, which arrives as DIRECTORY_FLOCK_IOCTL (wire.h). Each remote directory handle
 * that has been used for locking gets a local descriptor, which holds the lock until RELEASEDIR.
 */
#include "directory-flock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>

#include "locks.h"
#include "memory.h"
#include "server/access/export-policy.h"
#include "server/coherence/eviction.h"
#include "server/protocol/control.generated.h"
#include "server/tree/open-inode.h"

/* The local counterpart of a remote directory handle. It holds references to the inode and the command. */
struct directory_handle {
	uint64_t nodeid;
	struct command *command;
	int descriptor;
};

/* Opens the request's directory for locking, and adds a handle with this ID. Returns NULL and sets errno on failure. */
static struct directory_handle *add_directory_handle(struct filesystem *fs, struct request *request,
                                                     uint64_t id)
{
	struct inode *inode = request->inode;
	errno = enter_directory(fs, inode);
	if (errno == 0)
		errno = check_directory_access(fs, inode, S_IROTH);
	int descriptor = errno != 0 ? -1 : open(proc_fd_path(inode).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (descriptor < 0)
		return NULL;
	struct directory_handle *handle = allocate(1, sizeof *handle);
	*handle = (struct directory_handle){.nodeid = inode->nodeid};
	inode_set_descriptor(fs->inodes, &handle->descriptor, descriptor);
	inode->nlookup += 1;
	/* This makes dsh exit only after the lock has been released. */
	handle->command = attach_handle(request->command);
	map_put(&fs->locks->directories, id, handle);
	return handle;
}

int do_directory_flock(struct filesystem *fs, struct request *request, const struct fuse_ioctl_in *in)
{
	int operation = (int)(in->arg & (LOCK_SH | LOCK_EX | LOCK_UN));
	struct directory_handle *handle = map_get(&fs->locks->directories, in->fh);
	if (handle == NULL && (handle = add_directory_handle(fs, request, in->fh)) == NULL)
		return errno;
	if (flock(handle->descriptor, operation | LOCK_NB) < 0)
		return errno;
	report_side_effect(request->command, EVENT_LOCKED);
	init_response(request, sizeof(struct fuse_ioctl_out));
	return 0;
}

int do_releasedir(struct filesystem *fs, struct request *request, const struct fuse_release_in *in)
{
	struct directory_handle *handle = map_get(&fs->locks->directories, in->fh);
	if (handle == NULL || handle->nodeid != request->inode->nodeid)
		return NO_RESPONSE;
	map_remove(&fs->locks->directories, in->fh);
	inode_close_descriptor(fs->inodes, &handle->descriptor);
	forget_inode(fs, request->inode, 1);
	detach_handle(fs->server, handle->command);
	free(handle);
	return NO_RESPONSE;
}

void release_fenced_directories(struct filesystem *fs)
{
	MAP_FOR_EACH (struct directory_handle, each, &fs->locks->directories) {
		if (each->command->fence == FENCE_NONE)
			continue;
		if (each->command->fence == FENCE_CLOSING_FILES)
			flock(each->descriptor, LOCK_UN);
		disown_handle(fs->server->commands, &each->command);
	}
}
