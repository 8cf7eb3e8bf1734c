/* Validates each FUSE request and dispatches it to the handler for its opcode. */
#include <errno.h>
#include <string.h>

#include "server/commands/fence.h"
#include "recipe-refusals.h"

static int do_ioctl(struct filesystem *fs, struct request *request)
{
	const struct fuse_ioctl_in *in = request->in;
	if (in->cmd == SYNCFS_IOCTL || in->cmd == SYNC_IOCTL)
		return do_syncfs(fs, request);
	return in->cmd == DIRECTORY_FLOCK_IOCTL ? do_directory_flock(fs, request) : ENOTTY;
}

/* The handler and the traits of each opcode. */
static const struct operation {
	request_handler *handle;
	/* The size of the fixed structure that precedes any names or data. */
	size_t fixed_length;
	enum { CHANGES = 1 << 0, ORDERED = 1 << 1, CLOSES = 1 << 2 } traits;
} operations[] = {
	[FUSE_LOOKUP] = {do_lookup, 0, ORDERED},
	[FUSE_GETATTR] = {do_getattr, 0, ORDERED},
	[FUSE_SETATTR] = {do_setattr, sizeof(struct fuse_setattr_in), CHANGES},
	[FUSE_READLINK] = {do_readlink, 0, 0},
	[FUSE_SYMLINK] = {do_make_entry, 0, CHANGES | ORDERED},
	[FUSE_MKNOD] = {do_make_entry, sizeof(struct fuse_mknod_in), CHANGES},
	[FUSE_MKDIR] = {do_make_entry, sizeof(struct fuse_mkdir_in), CHANGES | ORDERED},
	[FUSE_UNLINK] = {do_remove, 0, CHANGES},
	[FUSE_RMDIR] = {do_remove, 0, CHANGES},
	[FUSE_RENAME] = {do_rename, sizeof(struct fuse_rename_in), CHANGES},
	[FUSE_RENAME2] = {do_rename, sizeof(struct fuse_rename2_in), CHANGES},
	[FUSE_LINK] = {do_make_entry, sizeof(struct fuse_link_in), CHANGES | ORDERED},
	[FUSE_OPEN] = {do_open, sizeof(struct fuse_open_in), 0},
	[FUSE_READ] = {do_read, sizeof(struct fuse_read_in), 0},
	[FUSE_WRITE] = {do_write, sizeof(struct fuse_write_in), CHANGES},
	[FUSE_STATFS] = {do_statfs, 0, 0},
	[FUSE_GETXATTR] = {do_getxattr, sizeof(struct fuse_getxattr_in), 0},
	[FUSE_LISTXATTR] = {do_listxattr, sizeof(struct fuse_getxattr_in), 0},
	[FUSE_SETXATTR] = {do_change_xattr, sizeof(struct setxattr_in), CHANGES},
	[FUSE_REMOVEXATTR] = {do_change_xattr, 0, CHANGES},
	[FUSE_FSYNC] = {do_fsync, sizeof(struct fuse_fsync_in), 0},
	[FUSE_FSYNCDIR] = {do_fsync, sizeof(struct fuse_fsync_in), 0},
	[FUSE_FLUSH] = {do_flush, sizeof(struct fuse_flush_in), CLOSES},
	[FUSE_READDIR] = {do_readdir, sizeof(struct fuse_read_in), ORDERED},
	[FUSE_READDIRPLUS] = {do_readdir, sizeof(struct fuse_read_in), ORDERED},
	[FUSE_CREATE] = {do_create, sizeof(struct fuse_create_in), CHANGES | ORDERED},
	[FUSE_LSEEK] = {do_lseek, sizeof(struct fuse_lseek_in), 0},
	[FUSE_FALLOCATE] = {do_fallocate, sizeof(struct fuse_fallocate_in), CHANGES},
	[FUSE_GETLK] = {do_lock, sizeof(struct fuse_lk_in), 0},
	[FUSE_SETLK] = {do_lock, sizeof(struct fuse_lk_in), 0},
	[FUSE_SETLKW] = {do_lock, sizeof(struct fuse_lk_in), 0},
	[FUSE_IOCTL] = {do_ioctl, sizeof(struct fuse_ioctl_in), 0},
	[FUSE_RELEASEDIR] = {do_releasedir, sizeof(struct fuse_release_in), CLOSES},
	[FUSE_RELEASE] = {do_release, sizeof(struct fuse_release_in), CLOSES},
	[OPCODE_LIST] = {do_list, sizeof(struct list_in), 0},
	[OPCODE_FETCH] = {do_fetch, sizeof(struct fetch_in), 0},
	[OPCODE_TMPFILE] = {do_tmpfile, sizeof(struct fuse_create_in), 0},
};

static struct operation get_operation(uint32_t opcode)
{
	return opcode < sizeof operations / sizeof operations[0] ? operations[opcode] : (struct operation){0};
}

bool is_change_request(const struct request *request)
{
	if (request->header->opcode == FUSE_OPEN)
		return (((const struct fuse_open_in *)request->in)->flags & O_TRUNC) != 0;
	return get_operation(request->header->opcode).traits & CHANGES;
}

bool has_ordered_response(uint32_t opcode)
{
	return get_operation(opcode).traits & ORDERED;
}

bool is_closing(uint32_t opcode)
{
	return get_operation(opcode).traits & CLOSES;
}

/*
 * Returns true for the requests that are served while none of the user's processes runs in the mount. Files that
 * are open for writing must not lose data. And if the lookup of a cached directory fails, the remote kernel
 * detaches the mounts below it.
 */
static bool is_always_served(const struct filesystem *fs, const struct request *request)
{
	const char *name = (const char *)request->payload;
	uint32_t opcode = request->header->opcode;
	if (opcode != FUSE_LOOKUP)
		return opcode == FUSE_WRITE || is_closing(opcode);
	if (memchr(name, '\0', request->payload_length) == NULL)
		return false;
	const struct dentry *entry = dentry_find(&fs->inodes, request->inode, name);
	return find_mount_point(fs, request->inode, name, false) != NULL ||
	       (entry != NULL &&
	        (entry->mount != NULL ||
	         (entry->inode != NULL && S_ISDIR(entry->inode->cached_attributes.stx_mode))));
}

static void rewind_payload(struct request *request, struct operation operation)
{
	request->payload = (const uint8_t *)request->in + operation.fixed_length;
	request->payload_length = request->header->len - sizeof *request->header - operation.fixed_length;
}

static int run_handler(struct filesystem *fs, struct request *request)
{
	const struct fuse_in_header *header = request->header;
	size_t length = header->len - sizeof *header;
	struct operation operation = get_operation(header->opcode);
	if (operation.handle == NULL)
		return ENOSYS;
	/* FORGET may overtake a RELEASE (request-order.c), whose locks must still end. */
	if (request->inode == NULL && header->opcode != FUSE_RELEASE)
		return ESTALE;
	/* A handle's ID is that of the request that opened it, so no later request may have that ID. */
	if (length < operation.fixed_length || map_get(&fs->handles, header->unique) != NULL)
		return EINVAL;
	rewind_payload(request, operation);
	if (fs->server->policy.is_suspended && !is_always_served(fs, request))
		return EACCES;
	return request->inode != NULL && request->inode->mount_point != NULL
	               ? handle_mount_point_request(fs, request)
	               : run_unless_fenced(fs, request, operation.handle);
}

void dispatch_request(struct filesystem *fs, struct task *task)
{
	const struct fuse_in_header *header = (const void *)task->bytes;
	fs->needs_release = true;
	fs->offload_count -= task->is_resumed;
	if (fs->request_count < task->sequence)
		fs->request_count = task->sequence;
	/* Read pending inotify events first, so that another process's change is not attributed to this request. */
	handle_local_changes(fs);
	limit_dentries(fs);
	fs->is_system_mount = (header->unique & SYSTEM_MOUNT_BIT) != 0;
	struct request request = {
		.task = task,
		.command = task->command,
		.header = header,
		.in = header + 1,
		.inode = get_inode(fs, header->nodeid),
		.out = fs->response,
	};
	fs->refusal.action = NULL;
	int error = run_handler(fs, &request);
	bool is_denied = error == EACCES || error == EPERM || error == EROFS;
	/* The handler has consumed the names that identify what it has refused. */
	if (is_denied)
		rewind_payload(&request, get_operation(header->opcode));
	if (is_denied && !stop_refused_recipe(fs, &request, error))
		report_refusal(fs, task->command);
	if (error == SUSPENDED)
		return;
	/* The kernel may now repeat its lookup, so the node must first learn of the local process's new name. */
	if (error == EEXIST || error == ESTALE)
		handle_local_changes(fs);
	if (error != NO_RESPONSE && header->opcode != OPCODE_LIST && !is_write_behind(header))
		send_response(fs->server, header, error, request.out, request.out_length);
	finish_request(fs->server, task);
}
