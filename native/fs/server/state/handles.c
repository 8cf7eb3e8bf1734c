/* Manages the handles of files that are open for writing, and the remote node's credit for write-behind. */
#include "handles.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "clock.h"
#include "memory.h"

enum {
	/* Enough to fill a fast link with a long round trip. */
	CREDIT_BYTES_MAX = 8 * 1024 * 1024,
	/* Below this, the disk counts as full. */
	CREDIT_BYTES_MIN = 256 * 1024,
	/* One handle gets this fraction of the free space, because others may be writing too. */
	CREDIT_DIVISOR = 16,
	/* After a failure that the free space did not predict, such as EDQUOT, writes wait for this long. */
	CREDIT_SUSPENSION_MS = 10 * 1000,
	REPORTED_FILES_MAX = 100,
};

struct handle *add_handle(struct filesystem *fs, uint64_t id, struct inode *inode, struct command *command,
                          int descriptor, int flags)
{
	struct handle *handle = allocate(1, sizeof *handle);
	*handle = (struct handle){
		.id = id, .inode = inode, .next = inode->handles, .command = command, .flags = flags};
	inode_set_descriptor(&fs->inodes, &handle->descriptor, descriptor);
	inode->handles = handle;
	command->reference_count += 1;
	command->handle_count += 1;
	map_put(&fs->handles, id, handle);
	update_write_credit(fs, handle->descriptor);
	return handle;
}

struct handle *find_handle(const struct filesystem *fs, const struct inode *inode, uint64_t id)
{
	struct handle *handle = map_get(&fs->handles, id);
	return handle != NULL && handle->inode == inode ? handle : NULL;
}

int get_handle_descriptor(struct filesystem *fs, struct handle *handle)
{
	int descriptor = handle->descriptor;
	if (descriptor < 0 && (descriptor = open_contents(fs, handle->inode, handle->flags)) >= 0)
		inode_set_descriptor(&fs->inodes, &handle->descriptor, descriptor);
	return descriptor;
}

void flush_handle(struct filesystem *fs, struct handle *handle)
{
	if (!handle->is_dirty || handle->descriptor < 0)
		return;
	handle->is_dirty = false;
	/* Network filesystems write back on each close, even of a duplicate descriptor. */
	int duplicate = fcntl(handle->descriptor, F_DUPFD_CLOEXEC, 0);
	if (duplicate < 0 || close(duplicate) < 0)
		record_failed_write(fs, handle, WHOLE_FILE, errno, false);
	update_write_credit(fs, handle->descriptor);
}

void close_handle_descriptor(struct filesystem *fs, struct handle *handle)
{
	if (handle->descriptor < 0)
		return;
	handle->inode->close_epoch = fs->epoch;
	record_remote_change(fs, handle->inode);
	if (inode_close_descriptor(&fs->inodes, &handle->descriptor) < 0 && handle->is_dirty)
		record_failed_write(fs, handle, WHOLE_FILE, errno, false);
	handle->is_dirty = false;
}

void report_open_file(struct filesystem *fs, const struct handle *handle)
{
	char path[PATH_MAX];
	struct command *command = handle->command;
	if (command->is_running && open_inode(fs, handle->inode) == 0 && inode_path(handle->inode, path) &&
	    command->reported_file_count++ < REPORTED_FILES_MAX)
		send_to_agent(0, "open-file %u %s", command->id, path);
}

void remove_handle(struct filesystem *fs, struct handle *handle)
{
	close_handle_descriptor(fs, handle);
	struct handle **link = &handle->inode->handles;
	while (*link != handle)
		link = &(*link)->next;
	*link = handle->next;
	map_put(&fs->handles, handle->id, NULL);
	/* The kernel's FORGET may have overtaken the RELEASE. */
	forget_inode(fs, handle->inode, 0);
	if (--handle->command->handle_count == 0 && fs->server->has_barriers)
		wake_main_thread(fs->server);
	release_command(handle->command);
	free(handle);
}

static uint64_t compute_write_credit(const struct filesystem *fs, int descriptor)
{
	struct statfs space;
	if (fs->last_write_error_ms != 0 && now_ms() < fs->last_write_error_ms + CREDIT_SUSPENSION_MS)
		return 0;
	if (descriptor < 0)
		return fs->write_credit_bytes;
	/* Filesystems without a fixed size report 0 blocks. */
	if (fstatfs(descriptor, &space) < 0 || space.f_blocks == 0)
		return CREDIT_BYTES_MAX;
	uint64_t share = (uint64_t)space.f_bavail * (uint64_t)space.f_frsize / CREDIT_DIVISOR;
	/* Rounding to a power of two makes changes rare. */
	uint64_t credit = CREDIT_BYTES_MAX;
	while (credit > share)
		credit /= 2;
	return credit < CREDIT_BYTES_MIN ? 0 : credit;
}

void update_write_credit(struct filesystem *fs, int descriptor)
{
	struct write_credit credit = {fs->number, compute_write_credit(fs, descriptor)};
	if (credit.bytes != fs->write_credit_bytes)
		send_message(fs->server, MESSAGE_WRITE_CREDIT, &credit, sizeof credit, NULL, 0);
	fs->write_credit_bytes = credit.bytes;
}
