/*
 * Serves the files that the file server has delegated to this node (written-files.h). Whatever the node cannot do
 * by itself, such as linkat(2) or fchmod(2), waits until the file has been uploaded. Opens and locks concern no
 * content, and go to the file server as usual.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "memory.h"
#include "mount.h"

/* Every filesystem with unnamed files allows this size. Only the file server knows the real limit. */
#define SIZE_BYTES_MAX (UINT64_C(16) << 30)

/* linkat(2) and unlink(2) lock their directory while they wait for an upload, so that upload must be short. */
enum { LINKABLE_BYTES_MAX = 4 * 1024 * 1024 };

enum { NS_PER_SECOND = 1000 * 1000 * 1000, PAGE_BYTES = 4096, SECTOR_BYTES = 512 };

static int64_t now_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_BOOTTIME, &now);
	return (int64_t)now.tv_sec * NS_PER_SECOND + now.tv_nsec;
}

void accept_delegation(struct remote_fs *fs, const struct delegated_file *message)
{
	const struct pushed_attributes *pushed = &message->pushed;
	const struct fuse_attr *attributes = &pushed->attributes.attr;
	struct written_file *file = map_get(&fs->written.by_nodeid, pushed->nodeid);
	/* Another thread may be changing the file. */
	if (file == NULL || file->delegation != NULL || file->size != attributes->size ||
	    has_changed_since(fs, file->nodeid, pushed->request_count) ||
	    has_deferred_access(fs, file->nodeid))
		return;
	move_to_list(file, NULL);
	file->delegation = allocate(1, sizeof *file->delegation);
	*file->delegation = (struct delegation){
		.attributes = *attributes,
		.clock_offset_ns =
			(int64_t)attributes->ctime * NS_PER_SECOND + attributes->ctimensec - now_ns(),
		.command = message->command,
	};
	if (message->is_linkable)
		map_put(&fs->written.linkable, file->nodeid, file);
}

void touch_delegated_file(struct delegation *delegation)
{
	struct fuse_attr *attributes = &delegation->attributes;
	int64_t time_ns = now_ns() + delegation->clock_offset_ns;
	attributes->mtime = attributes->ctime = (uint64_t)(time_ns / NS_PER_SECOND);
	attributes->mtimensec = attributes->ctimensec = (uint32_t)(time_ns % NS_PER_SECOND);
	delegation->is_dirty = true;
}

static bool has_room(const struct written_files *files, const struct written_file *file)
{
	return !is_store_full(&files->store) && (map_get(&files->linkable, file->nodeid) == NULL ||
	                                         count_copy_bytes(&file->content) < LINKABLE_BYTES_MAX);
}

/* Returns true if the node can apply a WRITE, SETATTR or FALLOCATE to the copy. */
static bool can_apply(const struct remote_fs *fs, const struct written_file *file,
                      const struct fuse_in_header *header)
{
	const uint32_t truncation_flags =
		FATTR_SIZE | FATTR_FH | FATTR_LOCKOWNER | FATTR_KILL_SUIDGID | FATTR_MTIME_NOW;
	const struct fuse_write_in *written = (const void *)(header + 1);
	const struct fuse_setattr_in *set = (const void *)(header + 1);
	const struct fuse_fallocate_in *range = (const void *)(header + 1);
	if (header->opcode == FUSE_WRITE)
		return written->offset < SIZE_BYTES_MAX && has_room(&fs->written, file);
	if (header->opcode == FUSE_SETATTR)
		return set->valid & FATTR_SIZE && set->size < SIZE_BYTES_MAX &&
		       (set->valid &
		        ~(truncation_flags | (set->valid & FATTR_MTIME_NOW ? FATTR_MTIME : 0))) == 0;
	/* The write credit shows that the caller's disk has room for this much. */
	uintptr_t credit = (uintptr_t)map_get(&fs->handles.write_credits, header->nodeid >> FILESYSTEM_SHIFT);
	return range->mode == (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE) ||
	       ((range->mode & ~(uint32_t)FALLOC_FL_KEEP_SIZE) == 0 &&
	        range->offset + range->length <= credit);
}

static void respond_with_attributes(struct remote_fs *fs, const struct written_file *file,
                                    const struct fuse_in_header *header)
{
	struct fuse_attr_out out = {.attr_valid = FOREVER_SECONDS, .attr = file->delegation->attributes};
	uint64_t used_bytes = count_copy_bytes(&file->content);
	used_bytes = used_bytes < file->size ? used_bytes : file->size;
	out.attr.size = file->size;
	out.attr.blocks = (used_bytes + PAGE_BYTES - 1) / PAGE_BYTES * (PAGE_BYTES / SECTOR_BYTES);
	kernel_respond(fs, header, 0, &out, sizeof out);
}

static void change_file(struct remote_fs *fs, struct written_file *file, const struct fuse_in_header *header)
{
	const struct fuse_write_in *in = (const void *)(header + 1);
	if (file->delegation->upload.waiting != NULL || !can_apply(fs, file, header)) {
		wait_for_upload(fs, file, header);
		return;
	}
	apply_change(&fs->written, file, header);
	if (header->opcode == FUSE_SETATTR)
		respond_with_attributes(fs, file, header);
	else if (header->opcode == FUSE_WRITE)
		kernel_respond(fs, header, 0, &(struct fuse_write_out){.size = in->size},
		               sizeof(struct fuse_write_out));
	else
		kernel_respond(fs, header, 0, "", 0);
}

static void seek(struct remote_fs *fs, const struct written_file *file, const struct fuse_in_header *header)
{
	const struct fuse_lseek_in *in = (const void *)(header + 1);
	bool is_data = in->whence == SEEK_DATA;
	uint64_t found = is_data ? copy_find_data(&file->content, in->offset)
	                         : copy_find_hole(&file->content, in->offset, file->size);
	struct fuse_lseek_out out = {found};
	if (in->offset >= file->size || (is_data && found >= file->size))
		kernel_respond(fs, header, ENXIO, "", 0);
	else
		kernel_respond(fs, header, 0, &out, sizeof out);
}

static bool try_file_request(struct remote_fs *fs, struct written_file *file,
                             const struct fuse_in_header *header)
{
	switch (header->opcode) {
	case FUSE_WRITE:
	case FUSE_SETATTR:
	case FUSE_FALLOCATE:
		change_file(fs, file, header);
		return true;
	case FUSE_GETATTR:
		respond_with_attributes(fs, file, header);
		return true;
	case FUSE_LSEEK:
		seek(fs, file, header);
		return true;
	case FUSE_FSYNC:
		/* A file that can never get a name does not survive a crash anyway. */
		if (map_get(&fs->written.linkable, file->nodeid) != NULL)
			wait_for_upload(fs, file, header);
		else
			kernel_respond(fs, header, 0, "", 0);
		return true;
	case FUSE_FLUSH:
		if (map_get(&fs->locked, file->nodeid) != NULL)
			return false;
		kernel_respond(fs, header, 0, "", 0);
		return true;
	case FUSE_SETXATTR:
		/* An ACL changes the mode. */
		wait_for_upload(fs, file, header);
		return true;
	case FUSE_OPEN:
		/* The truncation is applied with its response, and so must not fall within an upload. */
		if (!(((const struct fuse_open_in *)(header + 1))->flags & O_TRUNC) ||
		    file->delegation->upload.waiting == NULL)
			return false;
		wait_for_upload(fs, file, header);
		return true;
	default:
		return false;
	}
}

/* Returns true if the request may destroy data, or promises that the command's data is on the disk. */
static bool relies_on_earlier_writes(const struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_write_in *in = (const void *)(header + 1);
	const struct handle *handle;
	switch (header->opcode) {
	case FUSE_WRITE:
		handle = handles_find(&fs->handles, in->fh);
		return handle != NULL && !handle->was_empty && !(in->flags & O_APPEND);
	case FUSE_IOCTL:
		return is_intercepted_call(header);
	case FUSE_UNLINK:
	case FUSE_RENAME:
	case FUSE_RENAME2:
		return true;
	default:
		return changes_content(header);
	}
}

/*
 * Returns a file that must be uploaded before a request on another inode, or NULL. A program may write the new
 * version of a file with O_TMPFILE, remove the old one, and only then call linkat(2). The old version must survive
 * if the new one does not fit on the disk.
 */
static struct written_file *find_prerequisite(const struct remote_fs *fs, const struct fuse_in_header *header)
{
	if (header->opcode == FUSE_LINK)
		return map_get(&fs->written.by_nodeid,
		               ((const struct fuse_link_in *)(header + 1))->oldnodeid);
	if (fs->written.linkable.count == 0 || !relies_on_earlier_writes(fs, header))
		return NULL;
	uint32_t command = find_request_origin(fs, header, find_request_handle(fs, header)).command;
	size_t cursor = 0;
	for (struct written_file *each; (each = map_next(&fs->written.linkable, &cursor)) != NULL;)
		if (each->delegation->is_dirty && !each->delegation->has_failed &&
		    (command == 0 || each->delegation->command == command))
			return each;
	return NULL;
}

bool try_delegated_request(struct remote_fs *fs, const struct fuse_in_header *header)
{
	struct written_file *file = map_get(&fs->written.by_nodeid, header->nodeid);
	if (file != NULL && file->delegation != NULL)
		return try_file_request(fs, file, header);
	file = find_prerequisite(fs, header);
	if (file == NULL || file->delegation == NULL)
		return false;
	wait_for_upload(fs, file, header);
	return true;
}

void end_delegation(struct remote_fs *fs, uint64_t nodeid)
{
	struct written_file *file = map_get(&fs->written.by_nodeid, nodeid);
	if (file == NULL || file->delegation == NULL)
		return;
	struct waiting_request *waiting = file->delegation->upload.waiting;
	map_remove(&fs->written.linkable, nodeid);
	free(file->delegation);
	file->delegation = NULL;
	resume_requests(fs, waiting, 0);
}
