/* Validates each FUSE request and dispatches it to the handler for its opcode. */
#include <errno.h>

#include "hash.h"
#include "mount-workers.h"
#include "request.h"

/* The handler for each opcode. */
static const struct operation {
	request_handler *handle;
	/* The size of the fixed structure that precedes any names or data. */
	size_t fixed_length;
} operations[] = {
	[FUSE_LOOKUP] = {do_lookup, 0},
	[FUSE_GETATTR] = {do_getattr, 0},
	[FUSE_SETATTR] = {do_setattr, sizeof(struct fuse_setattr_in)},
	[FUSE_READLINK] = {do_readlink, 0},
	[FUSE_SYMLINK] = {do_make_entry, 0},
	[FUSE_MKNOD] = {do_make_entry, sizeof(struct fuse_mknod_in)},
	[FUSE_MKDIR] = {do_make_entry, sizeof(struct fuse_mkdir_in)},
	[FUSE_UNLINK] = {do_remove, 0},
	[FUSE_RMDIR] = {do_remove, 0},
	[FUSE_RENAME] = {do_rename, sizeof(struct fuse_rename_in)},
	[FUSE_RENAME2] = {do_rename, sizeof(struct fuse_rename2_in)},
	[FUSE_LINK] = {do_make_entry, sizeof(struct fuse_link_in)},
	[FUSE_READ] = {do_read, sizeof(struct fuse_read_in)},
	[FUSE_WRITE] = {do_write, sizeof(struct fuse_write_in)},
	[FUSE_STATFS] = {do_statfs, 0},
	[FUSE_FSYNC] = {do_fsync, sizeof(struct fuse_fsync_in)},
	[FUSE_FSYNCDIR] = {do_fsync, sizeof(struct fuse_fsync_in)},
	[FUSE_FLUSH] = {do_flush, sizeof(struct fuse_flush_in)},
	[FUSE_READDIR] = {do_readdir, sizeof(struct fuse_read_in)},
	[FUSE_READDIRPLUS] = {do_readdir, sizeof(struct fuse_read_in)},
	[FUSE_CREATE] = {do_create, sizeof(struct fuse_create_in)},
	[FUSE_LSEEK] = {do_lseek, sizeof(struct fuse_lseek_in)},
	[FUSE_FALLOCATE] = {do_fallocate, sizeof(struct fuse_fallocate_in)},
	[FUSE_GETLK] = {do_getlk, sizeof(struct fuse_lk_in)},
	[FUSE_SETLK] = {do_setlk, sizeof(struct fuse_lk_in)},
	[FUSE_SETLKW] = {do_setlk, sizeof(struct fuse_lk_in)},
	[FUSE_RELEASE] = {do_release, sizeof(struct fuse_release_in)},
};

static void forget(struct server *server, uint64_t nodeid, uint64_t nlookup)
{
	struct inode *inode = inode_find(&server->inodes, nodeid);
	if (inode != NULL)
		inode_forget(&server->inodes, inode, nlookup);
}

static void batch_forget(struct server *server, const struct fuse_batch_forget_in *in, size_t length)
{
	const struct fuse_forget_one *each = (const void *)(in + 1);
	if (length < sizeof *in || in->count > (length - sizeof *in) / sizeof *each)
		return;
	for (uint32_t i = 0; i < in->count; i += 1)
		forget(server, each[i].nodeid, each[i].nlookup);
}

/* Handles the requests that take no response. Returns false for all others. */
static bool handle_one_way_request(struct server *server, const struct fuse_in_header *header,
                                   const void *body, size_t length)
{
	switch (header->opcode) {
	case FUSE_FORGET:
		if (length >= sizeof(struct fuse_forget_in))
			forget(server, header->nodeid, ((const struct fuse_forget_in *)body)->nlookup);
		return true;
	case FUSE_BATCH_FORGET:
		batch_forget(server, body, length);
		return true;
	case FUSE_INTERRUPT:
		if (length >= sizeof(struct fuse_interrupt_in))
			interrupt_lock_request(server, ((const struct fuse_interrupt_in *)body)->unique);
		return true;
	default:
		return false;
	}
}

bool dispatch_request(struct server *server, const uint8_t *bytes, size_t length)
{
	_Alignas(uint64_t) static uint8_t out[DATA_BYTES_MAX];
	const struct fuse_in_header *header = (const void *)bytes;
	if (length < sizeof *header || header->len < sizeof *header ||
	    (header->len != length && header->len + HASH_BYTES != length))
		return false;
	server->request_count += 1;
	const uint8_t *body = bytes + sizeof *header;
	const uint8_t *cached_hash = header->len < length ? bytes + header->len : NULL;
	if (workers_forward_request(server, header, body, length - sizeof *header))
		return true;
	length = header->len - sizeof *header;
	if (handle_one_way_request(server, header, body, length))
		return true;
	/*
	 * Read pending inotify events first, so that another process's change is not attributed to this
	 * request.
	 */
	handle_local_changes(server);
	evict_descriptors(server);
	limit_dentries(server);
	server->is_system_mount = (header->unique & SYSTEM_MOUNT_BIT) != 0;
	struct operation operation = {0};
	if (header->opcode < sizeof operations / sizeof operations[0])
		operation = operations[header->opcode];
	struct request request = {
		.header = header,
		.in = body,
		.inode = inode_find(&server->inodes, header->nodeid),
		.cached_hash = cached_hash,
		.out = out,
	};
	int error;
	if (operation.handle == NULL) {
		error = ENOSYS;
	} else if (request.inode == NULL) {
		error = ESTALE;
	} else if (length < operation.fixed_length) {
		error = EINVAL;
	} else {
		request.payload = body + operation.fixed_length;
		request.payload_length = length - operation.fixed_length;
		error = request.inode->mount_point != NULL ? handle_mount_point_request(server, &request)
		                                           : operation.handle(server, &request);
	}
	if (error != NO_RESPONSE)
		send_response(server, header, error, out, request.out_length);
	if (operation.handle == do_read && (error == 0 || error == NO_RESPONSE))
		push_readahead(server, &request, error == NO_RESPONSE);
	return true;
}
