/*
 * Handles flock(2) on directories, which arrives as DIRECTORY_FLOCK_IOCTL (wire.h). Each remote directory handle
 * that has been used for locking gets a local descriptor, which holds the lock until RELEASEDIR.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>

#include "memory.h"
#include "request.h"

/* The local counterpart of a remote directory handle. It holds references to the inode and the command. */
struct directory_handle {
	uint64_t nodeid;
	struct command *command;
	int descriptor;
};

/* Returns NULL and sets errno on failure. */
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
	*handle = (struct directory_handle){.nodeid = inode->nodeid, .command = request->command};
	inode_set_descriptor(&fs->inodes, &handle->descriptor, descriptor);
	inode->nlookup += 1;
	handle->command->reference_count += 1;
	/* This makes dsh exit only after the lock has been released. */
	handle->command->handle_count += 1;
	map_put(&fs->directory_handles, id, handle);
	return handle;
}

int do_directory_flock(struct filesystem *fs, struct request *request)
{
	const struct fuse_ioctl_in *in = request->in;
	int operation = (int)(in->arg & (LOCK_SH | LOCK_EX | LOCK_UN));
	struct directory_handle *handle = map_get(&fs->directory_handles, in->fh);
	if (handle == NULL && (handle = add_directory_handle(fs, request, in->fh)) == NULL)
		return errno;
	if (flock(handle->descriptor, operation | LOCK_NB) < 0)
		return errno;
	init_response(request, sizeof(struct fuse_ioctl_out));
	return 0;
}

int do_releasedir(struct filesystem *fs, struct request *request)
{
	const struct fuse_release_in *in = request->in;
	struct directory_handle *handle = map_get(&fs->directory_handles, in->fh);
	if (handle == NULL || handle->nodeid != request->inode->nodeid)
		return NO_RESPONSE;
	map_put(&fs->directory_handles, in->fh, NULL);
	inode_close_descriptor(&fs->inodes, &handle->descriptor);
	forget_inode(fs, request->inode, 1);
	if (--handle->command->handle_count == 0 && fs->server->has_barriers)
		wake_main_thread(fs->server);
	release_command(handle->command);
	free(handle);
	return NO_RESPONSE;
}

void release_fenced_directories(struct filesystem *fs)
{
	size_t cursor = 0;
	for (struct directory_handle *each; (each = map_next(&fs->directory_handles, &cursor)) != NULL;) {
		if (each->command->fence == FENCE_NONE)
			continue;
		if (each->command->fence == FENCE_CLOSING_FILES)
			flock(each->descriptor, LOCK_UN);
		disown_handle(fs->server, &each->command);
	}
}
