/* Decides which creates and attribute changes need not wait for the file server, and acknowledges them. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "memory.h"
#include "mount.h"

void add_own_directory(struct early_creates *early, const struct own_directory *directory)
{
	drop_own_directory(early, directory->nodeid);
	map_put(&early->directories, directory->nodeid,
	        memcpy(allocate(1, sizeof *directory), directory, sizeof *directory));
}

void drop_own_directory(struct early_creates *early, uint64_t nodeid)
{
	free(map_remove(&early->directories, nodeid));
}

void check_own_directory(struct early_creates *early, const struct fuse_in_header *header)
{
	const struct fuse_setattr_in *in = (const void *)(header + 1);
	const struct own_directory *directory = map_get(&early->directories, header->nodeid);
	if (directory == NULL)
		return;
	bool is_setgid = directory->group != UINT32_MAX;
	if (header->opcode == FUSE_SETXATTR || (is_setgid && in->valid & FATTR_GID) ||
	    (in->valid & FATTR_MODE && is_setgid != ((in->mode & S_ISGID) != 0)))
		drop_own_directory(early, header->nodeid);
}

void expire_own_directory(struct remote_fs *fs, const struct pushed_attributes *pushed)
{
	struct {
		struct fuse_out_header header;
		struct fuse_notify_inval_inode_out body;
	} message = {
		{.len = sizeof message, .error = FUSE_NOTIFY_INVAL_INODE},
		/* With a negative offset, only the attributes are invalidated. */
		{.ino = pushed->nodeid, .off = -1},
	};
	if (map_get(&fs->early.directories, pushed->nodeid) != NULL)
		kernel_invalidate(fs, &message.header, sizeof message);
}

static struct creator *get_creator_slot(struct early_creates *early, pid_t thread)
{
	return &early->creators[(size_t)thread % (sizeof early->creators / sizeof early->creators[0])];
}

/* Returns the state of a thread that has created a file, or NULL. */
static struct creator *find_creator(struct remote_fs *fs, const struct origin *origin)
{
	struct creator *creator = get_creator_slot(&fs->early, origin->thread);
	return creator->thread == origin->thread && creator->command == origin->command ? creator : NULL;
}

/* Returns the creator's handle if its last new file is `nodeid`, and no descriptor of it has been closed. */
static struct handle *find_new_handle(const struct remote_fs *fs, const struct creator *creator,
                                      uint64_t nodeid)
{
	struct handle *handle = creator != NULL && creator->nodeid == nodeid
	                                ? handles_find(&fs->handles, creator->handle)
	                                : NULL;
	return handle != NULL && handle->is_new ? handle : NULL;
}

/*
 * open(2) checks the permissions of a file even if it has just created it, so the thread's next request is a
 * GETATTR whose result no program sees.
 */
bool try_finish_early_open(struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_flush_in *flush = (const void *)(header + 1);
	struct handle *closed = header->opcode == FUSE_FLUSH ? handles_find(&fs->handles, flush->fh) : NULL;
	if (closed != NULL)
		closed->is_new = false;
	struct creator *creator = get_creator_slot(&fs->early, (pid_t)header->pid);
	/* A security module may read the file's label first, and the previous file's RELEASE may be late. */
	if (!creator->is_opening || creator->thread != (pid_t)header->pid ||
	    header->opcode == FUSE_GETXATTR || is_made_by_kernel(header))
		return false;
	creator->is_opening = false;
	/* The CREATE leaves before any output that announces the file. The event loop notices a failure. */
	wire_flush(&fs->wire);
	const struct fuse_attr_out *cached = map_get(&fs->prefetched, creator->nodeid);
	if (header->opcode != FUSE_GETATTR || header->nodeid != creator->nodeid || cached == NULL ||
	    cached->attr.ino != creator->nodeid)
		return false;
	kernel_respond(fs, header, 0, cached, sizeof *cached);
	return true;
}

/*
 * A process on another machine may create the same name before this request arrives. The file server then opens that
 * file, as open(2) would have, which is harmless unless the program has read it as empty. But O_EXCL is how programs
 * take locks and claim work, so it waits unless the thread is unpacking files, which shows in the times that it sets.
 */
static bool tolerates_race(uint32_t flags, const struct creator *creator)
{
	if ((flags & O_ACCMODE) == O_RDONLY)
		return false;
	if (flags & O_EXCL)
		return creator != NULL && creator->has_restored_mtime;
	return flags & O_TRUNC || (flags & O_ACCMODE) == O_WRONLY;
}

/* A sandbox may reach the directory through another filesystem's connection (foreign-inodes.c). */
static bool is_in_own_directory(const struct remote_fs *fs, const struct pending_request *request)
{
	const struct fuse_in_header *header = &request->header;
	const struct own_directory *directory = map_get(&fs->early.directories, header->nodeid);
	return directory != NULL && directory->command == request->origin.command &&
	       find_request_connection(fs, header->unique)->filesystem == header->nodeid >> FILESYSTEM_SHIFT;
}

static bool may_acknowledge(const struct remote_fs *fs, const struct pending_request *request,
                            const struct handle *handle)
{
	return request->state == REQUEST_WAITING && may_change_behind(&fs->handles, handle) &&
	       can_report_failure(fs, &request->origin);
}

static bool may_create_early(struct remote_fs *fs, const struct pending_request *request,
                             const struct handle *handle)
{
	const struct create_in *in = (const void *)request->body;
	/* Without a listing, one could be on its way that lacks the new name. */
	return is_in_own_directory(fs, request) &&
	       get_listing(&fs->directories, request->header.nodeid, 0)->is_complete &&
	       (in->mode & (S_ISUID | S_ISGID)) == 0 && strlen((const char *)(in + 1)) <= NAME_MAX &&
	       tolerates_race(in->flags, find_creator(fs, &request->origin)) &&
	       fs->early.count < UINT32_MAX && may_acknowledge(fs, request, handle);
}

/* The inode number and the times are never shown, except by statx(2) with AT_STATX_DONT_SYNC. */
static struct fuse_attr make_provisional_attributes(struct remote_fs *fs, const struct fuse_in_header *header,
                                                    uint64_t nodeid)
{
	const struct create_in *in = (const void *)(header + 1);
	const struct own_directory *directory = map_get(&fs->early.directories, header->nodeid);
	uint64_t now = (uint64_t)time(NULL);
	return (struct fuse_attr){
		.ino = nodeid,
		.atime = now,
		.mtime = now,
		.ctime = now,
		.mode = S_IFREG | (in->mode & 07777 & ~(in->umask & 0777)),
		.nlink = 1,
		.uid = header->uid,
		.gid = directory->group != UINT32_MAX ? directory->group : header->gid,
	};
}

/* If a process is killed during an outage, its file is closed before the file server's hint can arrive. */
static void anticipate_private_hint(struct remote_fs *fs, uint64_t nodeid, uint32_t mode)
{
	if ((mode & (S_IRGRP | S_IROTH)) == 0)
		map_put(&fs->hints, nodeid, (void *)((uintptr_t)map_get(&fs->hints, nodeid) | HINT_PRIVATE));
}

/* Updates the caches as the file server's messages would have. */
static void cache_new_file(struct remote_fs *fs, const struct fuse_in_header *header,
                           const struct fuse_entry_out *entry)
{
	struct pushed_attributes pushed = {
		entry->nodeid, fs->request_count, {.attr_valid = FOREVER_SECONDS, .attr = entry->attr}};
	cache_pushed_attributes(fs, &pushed);
	anticipate_private_hint(fs, entry->nodeid, entry->attr.mode);
	/* Attributes that have expired serve only the kernel's size queries. */
	((struct fuse_attr_out *)map_get(&fs->prefetched, entry->nodeid))->attr_valid = 0;
	/* The directory's new times are unknown, also to any attributes that are on their way. */
	*last_write_slot(fs, header->nodeid) = fs->request_count;
	drop_pushed_attributes(fs, header->nodeid);
	change_name(fs, header->nodeid, (const char *)(header + 1) + sizeof(struct create_in),
	            NAME_CREATED_REMOTELY);
}

bool try_early_create(struct remote_fs *fs, struct fuse_in_header *header)
{
	struct create_in *in = (void *)(header + 1);
	struct handle *handle = handles_find(&fs->handles, header->unique);
	const struct pending_request *request = map_get(&fs->pending.by_id, header->unique);
	if (!may_create_early(fs, request, handle))
		return false;
	in->serial = ++fs->early.count;
	uint64_t nodeid = make_early_nodeid(handle->filesystem, in->serial);
	struct create_response response = {
		.entry = {.nodeid = nodeid,
	                  .entry_valid = FOREVER_SECONDS,
	                  .attr = make_provisional_attributes(fs, header, nodeid)},
		.open = make_open_response(header->unique, O_RDWR),
	};
	cache_new_file(fs, header, &response.entry);
	count_unconfirmed(&fs->handles, handle, header->len);
	in->flags |= ACKNOWLEDGED_FLAG;
	struct creator *creator = get_creator_slot(&fs->early, request->origin.thread);
	kernel_respond(fs, header, 0, &response, sizeof response);
	creator->is_opening = true;
	return true;
}

static struct owner_change get_owner_change(const struct fuse_in_header *header,
                                            const struct fuse_setattr_in *in)
{
	return (struct owner_change){in->valid & FATTR_UID ? in->uid : UINT32_MAX,
	                             in->valid & FATTR_GID ? in->gid : UINT32_MAX,
	                             header->nodeid >> FILESYSTEM_SHIFT};
}

/* Only the local kernel knows which chown it permits, so each one has to succeed once. */
static bool is_routine_change(const struct creator *creator, const struct fuse_in_header *header)
{
	const uint32_t routine = FATTR_MODE | FATTR_UID | FATTR_GID | FATTR_KILL_SUIDGID | FATTR_ATIME |
	                         FATTR_MTIME | FATTR_ATIME_NOW | FATTR_MTIME_NOW;
	const struct fuse_setattr_in *in = (const void *)(header + 1);
	struct owner_change change = get_owner_change(header, in);
	if ((in->valid & ~routine) != 0 || (in->valid & FATTR_MODE && in->mode & (S_ISUID | S_ISGID)))
		return false;
	return (in->valid & (FATTR_UID | FATTR_GID)) == 0 ||
	       (creator->has_changed_owner && memcmp(&creator->owner_change, &change, sizeof change) == 0);
}

bool try_early_setattr(struct remote_fs *fs, struct fuse_in_header *header)
{
	struct fuse_setattr_in *in = (void *)(header + 1);
	const struct pending_request *request = map_get(&fs->pending.by_id, header->unique);
	const struct creator *creator = find_creator(fs, &request->origin);
	struct handle *handle = find_new_handle(fs, creator, header->nodeid);
	/* The kernel takes the file's size from the response. */
	struct fuse_attr_out *cached = map_get(&fs->prefetched, header->nodeid);
	if (handle == NULL || cached == NULL || !is_routine_change(creator, header) ||
	    !may_acknowledge(fs, request, handle))
		return false;
	cached->attr_valid = 0;
	cached->attr.mode = in->valid & FATTR_MODE ? S_IFREG | (in->mode & 07777) : cached->attr.mode;
	cached->attr.uid = in->valid & FATTR_UID ? in->uid : cached->attr.uid;
	cached->attr.gid = in->valid & FATTR_GID ? in->gid : cached->attr.gid;
	anticipate_private_hint(fs, header->nodeid, cached->attr.mode);
	*last_write_slot(fs, header->nodeid) = fs->request_count;
	count_unconfirmed(&fs->handles, handle, header->len);
	in->valid |= ACKNOWLEDGED_FLAG;
	in->fh = handle->id;
	kernel_respond(fs, header, 0, cached, sizeof *cached);
	return true;
}

/* Own directories are on local disks, where close(2) has no error of its own to report. */
void confirm_with_response(struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct pending_request *request = map_get(&fs->pending.by_id, header->unique);
	struct handle *handle = find_new_handle(fs, find_creator(fs, &request->origin), header->nodeid);
	if (handle == NULL || map_get(&fs->locked, header->nodeid) != NULL)
		return;
	handles_await_response(&fs->handles, handle, header);
	handle->pending_opcode = FUSE_FLUSH;
}

static void record_new_file(struct remote_fs *fs, const struct pending_request *request, uint64_t nodeid)
{
	const struct origin *origin = &request->origin;
	struct creator *creator = get_creator_slot(&fs->early, origin->thread);
	struct handle *handle = handles_find(&fs->handles, request->header.unique);
	if (creator->thread == origin->thread)
		creator->has_restored_mtime = false;
	if (handle == NULL || !is_in_own_directory(fs, request))
		return;
	if (find_creator(fs, origin) == NULL)
		*creator = (struct creator){.thread = origin->thread, .command = origin->command};
	creator->nodeid = nodeid;
	creator->handle = handle->id;
	handle->is_new = true;
}

void record_creator_response(struct remote_fs *fs, const struct pending_request *request, const void *body,
                             size_t length)
{
	const struct fuse_in_header *header = &request->header;
	const struct fuse_setattr_in *in = (const void *)request->body;
	if (header->opcode == FUSE_CREATE && length == sizeof(struct create_response))
		record_new_file(fs, request, ((const struct create_response *)body)->entry.nodeid);
	struct creator *creator = header->opcode == FUSE_SETATTR ? find_creator(fs, &request->origin) : NULL;
	if (find_new_handle(fs, creator, header->nodeid) == NULL)
		return;
	creator->has_restored_mtime |= (in->valid & (FATTR_MTIME | FATTR_MTIME_NOW)) == FATTR_MTIME;
	if (in->valid & (FATTR_UID | FATTR_GID)) {
		creator->has_changed_owner = true;
		creator->owner_change = get_owner_change(header, in);
	}
}
