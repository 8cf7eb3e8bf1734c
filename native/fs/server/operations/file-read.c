/* Handles READ and LSEEK, and prepares a file for having its content cached on the remote node. */
#include "file-read.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "server/access/export-policy.h"
#include "server/access/ownership.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/coherence/other-writers.h"
#include "server/coherence/program-changes.h"
#include "server/coherence/remote-changes.h"
#include "server/coherence/revalidation.h"
#include "server/coherence/watch-eviction.h"
#include "server/inodes/file-status.h"
#include "server/protocol/control.generated.h"
#include "server/state/failed-writes.h"
#include "server/state/handles.h"
#include "server/state/output-files.h"
#include "server/tree/open-inode.h"

/* Returns a new descriptor for reading, or -1 with errno set. A handle stays readable whatever the file's mode. */
static int open_for_reading(struct filesystem *fs, struct inode *inode, uint64_t handle_id)
{
	const struct handle *handle = find_handle(fs->handles, inode, handle_id);
	if (handle == NULL || (handle->flags & O_ACCMODE) != O_RDWR || open_inode(fs, inode) != 0 ||
	    handle->descriptor < 0)
		return open_contents(fs, inode, O_RDONLY);
	return fcntl(handle->descriptor, F_DUPFD_CLOEXEC, 0);
}

int do_read(struct filesystem *fs, struct request *request, const struct fuse_read_in *in)
{
	int descriptor = begin_read(fs, request, in->fh);
	if (descriptor < 0)
		return errno;
	ssize_t length = read_fully(descriptor, request->out, in->size, in->offset);
	int error = length < 0 ? errno : 0;
	request->out_length = length < 0 ? 0 : (size_t)length;
	push_attributes_after_read(fs, request->inode, descriptor);
	close(descriptor);
	return error;
}

/*
 * Checks a file's status for changes, and records that the node will cache its content. The status is read before the
 * content, so that it differs after any change that the content misses.
 */
static void record_status_before_read(struct filesystem *fs, struct inode *inode, int descriptor)
{
	struct statx status;
	if (stat_file(descriptor, "", &status) == 0)
		invalidate_if_changed(fs, inode, &status);
	inode->remote.is_on_system_mount |= fs->is_system_mount;
	record_cached_content(inode);
}

int begin_read(struct filesystem *fs, const struct request *request, uint64_t handle_id)
{
	struct inode *inode = request->inode;
	errno = find_lost_write(fs->server->failed_writes, request->command, inode);
	int descriptor = errno != 0 ? -1 : open_for_reading(fs, inode, handle_id);
	/* The file was replaced while its descriptor was closed. */
	if (descriptor < 0 && errno == ESTALE) {
		report_program_change(fs, inode);
		errno = ESTALE;
	}
	if (descriptor < 0)
		return -1;
	revalidate_content(fs, inode);
	/*
	 * Put an inotify watch on the file itself. The file may have a hard link in an unwatched directory, and
	 * a write through that link would go unnoticed. Without a watch, the kernel must stop trusting the cached
	 * attributes, so that it revalidates the file on each open.
	 */
	if (!watch_inode(fs, inode) && is_change_detectable(inode, &inode->status))
		expire_inode(fs, inode);
	record_status_before_read(fs, inode, descriptor);
	record_read(fs, inode, request->header->pid & ~DAEMON_BIT);
	if (check_output_read(fs, request->command, inode, false))
		return descriptor;
	close(descriptor);
	errno = EDEADLK;
	return -1;
}

int begin_speculative_read(struct filesystem *fs, struct inode *inode)
{
	if (!S_ISREG(inode->status.stx_mode) || inode->handles != NULL ||
	    find_failed_write(fs->server->failed_writes, inode) != 0 || open_inode(fs, inode) != 0 ||
	    !may_prefetch(fs, inode) || !watch_inode(fs, inode)) {
		errno = ECANCELED;
		return -1;
	}
	int descriptor = open_file(fs, inode, O_RDONLY);
	if (descriptor >= 0)
		record_status_before_read(fs, inode, descriptor);
	return descriptor;
}

void record_read(struct filesystem *fs, struct inode *inode, uint32_t command)
{
	inode->remote.is_read = true;
	report_use(fs, inode, command);
	record_program_use(fs, inode);
}

ssize_t read_fully(int descriptor, void *bytes, size_t length, uint64_t offset)
{
	size_t total = 0;
	ssize_t count = 0;
	while (total < length && (count = pread(descriptor, (uint8_t *)bytes + total, length - total,
	                                        (off_t)(offset + total))) > 0)
		total += (size_t)count;
	return count < 0 ? -1 : (ssize_t)total;
}

void push_attributes_after_read(struct filesystem *fs, struct inode *inode, int descriptor)
{
	struct statx status;
	if (is_mounted_read_only(fs) || stat_file(descriptor, "", &status) != 0)
		return;
	inode->status.stx_atime = status.stx_atime;
	push_attributes(fs, inode);
}

int do_lseek(struct filesystem *fs, struct request *request, const struct fuse_lseek_in *in)
{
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

/*
 * Counts one more used path for a command. Returns false once the agent has as many of the command's paths as a
 * prefetch profile holds.
 */
static bool reserve_used_path(struct server *server, uint32_t command_id)
{
	struct command *command = acquire_command(server->commands, command_id);
	bool has_room = command->used_path_count < USED_PATHS_MAX;
	command->used_path_count += has_room;
	release_command(command);
	return has_room;
}

void report_use(struct filesystem *fs, struct inode *inode, uint32_t command)
{
	char path[PATH_MAX + 1];
	if (inode->prefetch.is_use_reported || command == 0 || inode->origin.is_remote ||
	    !reserve_used_path(fs->server, command) || open_inode(fs, inode) != 0 || !inode_path(inode, path))
		return;
	inode->prefetch.is_use_reported = true;
	if (S_ISDIR(inode->status.stx_mode) && inode->nodeid != ROOT_NODEID)
		strcat(path, "/");
	queue_agent_event(EVENT_USED, command, path);
}
