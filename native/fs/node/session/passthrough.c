/*
 * Reads FUSE requests from the remote kernel and passes them through to the file server, updating the caches on
 * the way.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "memory.h"
#include "mount.h"

/* A hash collision is harmless: the file merely appears to have been written, which causes a cache miss. */
static uint64_t *last_write_slot(struct remote_fs *fs, uint64_t nodeid)
{
	return &fs->last_writes[nodeid % (sizeof fs->last_writes / sizeof fs->last_writes[0])];
}

bool has_changed_since(struct remote_fs *fs, uint64_t nodeid, uint64_t request_count)
{
	return request_count < *last_write_slot(fs, nodeid);
}

void cache_pushed_attributes(struct remote_fs *fs, const struct pushed_attributes *pushed)
{
	update_listed_attributes(fs, pushed);
	if (has_changed_since(fs, pushed->nodeid, pushed->request_count)) {
		/* The change may have been to another file in the same slot, which has left older attributes valid. */
		struct fuse_attr_out *older = map_get(&fs->prefetched, pushed->nodeid);
		if (older != NULL)
			older->attr_valid = 0;
		return;
	}
	drop_pushed_attributes(fs, pushed->nodeid);
	if (pushed->attributes.attr_valid != 0) {
		struct fuse_attr_out *copy = allocate(1, sizeof *copy);
		*copy = pushed->attributes;
		map_put(&fs->prefetched, pushed->nodeid, copy);
	}
	written_files_record_attributes(fs, pushed);
}

void drop_pushed_attributes(struct remote_fs *fs, uint64_t nodeid)
{
	free(map_remove(&fs->prefetched, nodeid));
}

void forget_cached_inode(struct remote_fs *fs, uint64_t nodeid, bool is_system_mount)
{
	if (!is_system_mount) {
		map_remove(&fs->locked, nodeid);
		map_remove(&fs->replaced, nodeid);
		twins_forget(&fs->twins, nodeid);
		drop_written_file(&fs->written, nodeid);
	}
	drop_pushed_attributes(fs, nodeid);
	forget_manifest(&fs->manifests, nodeid);
	free(map_remove(&fs->paths, nodeid));
}

static void handle_forget(struct remote_fs *fs, const struct fuse_in_header *header)
{
	const struct fuse_batch_forget_in *in = (const void *)(header + 1);
	const struct fuse_forget_one *each = (const void *)(in + 1);
	if (header->opcode == FUSE_FORGET)
		forget_cached_inode(fs, header->nodeid, is_system_mount(header));
	else
		for (uint32_t i = 0; i < in->count; i += 1)
			forget_cached_inode(fs, each[i].nodeid, is_system_mount(header));
}

/* Returns the handle that a request uses, or NULL. */
static struct handle *find_request_handle(const struct remote_fs *fs, const struct fuse_in_header *header)
{
	switch (header->opcode) {
	case FUSE_WRITE:
	case FUSE_FLUSH:
	case FUSE_FSYNC:
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
	case FUSE_IOCTL:
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		/* The structure of each of these requests starts with the handle. */
		return handles_find(&fs->handles, *(const uint64_t *)(header + 1));
	default:
		return NULL;
	}
}

static void prepare_open(struct remote_fs *fs, const struct fuse_in_header *header)
{
	/* struct fuse_create_in starts with the flags too. */
	const struct fuse_open_in *in = (const void *)(header + 1);
	bool is_new_file = header->opcode != FUSE_OPEN;
	if (!is_new_file && in->flags & O_TRUNC)
		drop_pushed_attributes(fs, header->nodeid);
	if (!is_new_file && (in->flags & O_ACCMODE) == O_RDONLY)
		return;
	struct handle *handle = handles_add(fs, header->unique, header);
	handle->was_empty = is_new_file || in->flags & O_TRUNC;
	handles_await_response(&fs->handles, handle, header);
}

static void prepare_lock(struct remote_fs *fs, const struct fuse_in_header *header, struct handle *handle)
{
	const struct fuse_lk_in *in = (const void *)(header + 1);
	if (handle == NULL)
		handle = handles_add(fs, in->fh, header);
	/* A flock(2) lock ends with the RELEASE, not with a FLUSH. */
	if (in->lk_flags & FUSE_LK_FLOCK)
		return;
	handle->needs_flush = true;
	if (handle->is_flushing)
		handles_await_response(&fs->handles, handle, NULL);
	map_put(&fs->locked, header->nodeid, fs);
}

/*
 * Responds to a FLUSH immediately, because FLUSH requests are frequent: every subshell closes the files that it
 * inherited. The exception is a handle with a write or lock that the file server has not confirmed yet. Closing
 * such a handle waits for the file server, so that the program sees any failure. During a long outage every FLUSH
 * eventually waits, or a process could fill the send queue with them.
 */
static void prepare_flush(struct remote_fs *fs, const struct fuse_in_header *header, struct handle *handle)
{
	if (handle != NULL && (handle->needs_flush || handle->has_failed))
		handles_await_response(&fs->handles, handle, header);
	else if (!wire_is_congested(&fs->wire))
		kernel_respond(fs, header, 0, "", 0);
}

static void prepare_to_forward(struct remote_fs *fs, struct fuse_in_header *header, struct handle *handle)
{
	switch (header->opcode) {
	case FUSE_OPEN:
	case FUSE_CREATE:
	case OPCODE_TMPFILE:
		prepare_open(fs, header);
		break;
	case FUSE_WRITE:
		if (handle != NULL)
			prepare_write(fs, header, handle);
		break;
	case FUSE_FLUSH:
		prepare_flush(fs, header, handle);
		break;
	case FUSE_FSYNC:
		if (handle != NULL)
			handles_await_response(&fs->handles, handle, header);
		break;
	case FUSE_IOCTL:
		if (handle == NULL)
			handles_add(fs, ((const struct fuse_ioctl_in *)(header + 1))->fh, header);
		break;
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		if (handle != NULL && is_command_canceled(fs, &handle->origin))
			((struct fuse_release_in *)(header + 1))->release_flags |= RELEASE_CANCELED_FLAG;
		if (handle != NULL)
			handles_remove(&fs->handles, handle);
		kernel_respond(fs, header, 0, "", 0);
		break;
	case FUSE_SETATTR:
		drop_pushed_attributes(fs, header->nodeid);
		/* fall through */
	case FUSE_GETATTR:
		flush_with_request(fs, header);
		break;
	case FUSE_FALLOCATE:
		drop_pushed_attributes(fs, header->nodeid);
		break;
	case FUSE_GETLK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		prepare_lock(fs, header, handle);
		break;
	case FUSE_FORGET:
	case FUSE_BATCH_FORGET:
		handle_forget(fs, header);
		break;
	default:
		break;
	}
}

/* Gives a request its place in the order of messages. It must be queued for sending next. */
static void commit_request(struct remote_fs *fs, struct fuse_in_header *header, uint32_t command)
{
	fs->request_count += 1;
	header->pid = command;
	if (changes_content(header)) {
		*last_write_slot(fs, header->nodeid) = fs->request_count;
		drop_changed_blocks(&fs->manifests, header);
	}
	prepare_to_forward(fs, header, find_request_handle(fs, header));
	written_files_record_request(fs, header);
}

void commit_deferred_request(void *fs, struct deferred_message *message)
{
	commit_request(fs, (void *)message->body, message->label.command);
}

void send_or_defer_request(struct remote_fs *fs, struct fuse_in_header *header, uint32_t command)
{
	if (try_defer_request(fs, header, command))
		return;
	commit_request(fs, header, command);
	wire_send(&fs->wire, MESSAGE_REQUEST, header, header->len, NULL, 0);
}

static void forward_request(struct remote_fs *fs, struct fuse_in_header *header)
{
	struct origin origin = find_request_origin(fs, header, find_request_handle(fs, header));
	if (!add_pending_request(fs, header, origin))
		return;
	uint32_t command = origin.command | (origin.is_daemon ? DAEMON_BIT : 0);
	if (!try_block_read(fs, header, command))
		send_or_defer_request(fs, header, command);
}

bool handle_kernel_requests(struct remote_fs *fs, struct connection *connection)
{
	_Alignas(uint64_t) static uint8_t bytes[MESSAGE_BYTES_LIMIT];
	/*
	 * Read in batches, since most programs soon send another request. Limit the batch, so that messages
	 * from the file server are not starved.
	 */
	for (int count = 0; count < 16; count += 1) {
		if (!kernel_receive(fs, connection, bytes, sizeof bytes))
			return errno == EAGAIN || errno == EINTR || errno == ENOENT;
		struct fuse_in_header *header = (void *)bytes;
		/* The kernel has the inode already, and its attributes may be newer than those of a listing. */
		if (!is_query(header->opcode))
			release_entries(fs, header->nodeid, ENTRY_PRESENT);
		if (!try_fast_path(fs, header))
			forward_request(fs, header);
	}
	return true;
}
