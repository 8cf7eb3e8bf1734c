/* Passes the kernel's requests through to the file server, and updates the handles and the caches on the way. */
#include "passthrough.h"

#include <fcntl.h>
#include <stdlib.h>

#include "node/cache/repeated-lookups.h"
#include "node/requests/server-link.h"
#include "node/writes/write-behind.h"
#include "responses.h"

void forget_cached_inode(struct remote_fs *fs, uint64_t nodeid, bool is_system_mount)
{
	if (!is_system_mount) {
		map_remove(&fs->handles.locked, nodeid);
		map_remove(&fs->inodes.replaced, nodeid);
		twins_forget(&fs->twins, nodeid);
		drop_written_file(&fs->written, nodeid);
	}
	drop_pushed_attributes(&fs->inodes, nodeid);
	forget_manifest(&fs->manifests, nodeid);
	free(map_remove(&fs->submounts.paths, nodeid));
}

/* Applies one entry of a FORGET. Returns the count to forward in place of `nlookup`. */
static uint64_t forget_one(struct remote_fs *fs, const struct fuse_in_header *header, uint64_t nodeid,
                           uint64_t nlookup)
{
	forget_cached_inode(fs, nodeid, is_system_mount(header));
	return is_system_mount(header) ? nlookup : forget_lookups(&fs->directories, nodeid, nlookup);
}

static void handle_forget(struct remote_fs *fs, struct fuse_in_header *header)
{
	if (header->opcode == FUSE_FORGET) {
		struct fuse_forget_in *in = (void *)(header + 1);
		in->nlookup = forget_one(fs, header, header->nodeid, in->nlookup);
		return;
	}
	struct fuse_batch_forget_in *batch = (void *)(header + 1);
	struct fuse_forget_one *each = (void *)(batch + 1);
	for (uint32_t i = 0; i < batch->count; i += 1)
		each[i].nlookup = forget_one(fs, header, each[i].nodeid, each[i].nlookup);
}

static struct handle *add_handle(struct remote_fs *fs, uint64_t id, const struct fuse_in_header *header)
{
	return handles_add(&fs->handles, id, map_get(&fs->pending.by_id, header->unique));
}

static void acknowledge_write(struct remote_fs *fs, const struct fuse_in_header *header)
{
	struct fuse_write_out written = {.size = ((const struct fuse_write_in *)(header + 1))->size};
	fs->write_sequences->slots[(header->pid & ~DAEMON_BIT) % WRITE_SLOT_COUNT] = fs->server.request_count;
	/* A deferred write has waited for its turn on the link, but for no response. */
	struct pending_request *request = map_get(&fs->pending.by_id, header->unique);
	if (request != NULL && request->wait == WAIT_RESPONSE)
		request->wait = WAIT_BANDWIDTH;
	kernel_respond(fs, header, 0, &written, sizeof written);
}

static void prepare_open(struct remote_fs *fs, const struct fuse_in_header *header)
{
	/* struct fuse_create_in starts with the flags too. */
	const struct fuse_open_in *in = (const void *)(header + 1);
	bool is_new_file = header->opcode != FUSE_OPEN;
	if (!is_new_file && in->flags & O_TRUNC)
		drop_pushed_attributes(&fs->inodes, header->nodeid);
	if (!is_new_file && (in->flags & O_ACCMODE) == O_RDONLY)
		return;
	struct handle *handle = add_handle(fs, header->unique, header);
	handle->was_empty = is_new_file || in->flags & O_TRUNC;
	handles_await_response(&fs->handles, handle, header);
}

static void prepare_lock(struct remote_fs *fs, const struct fuse_in_header *header, struct handle *handle)
{
	const struct fuse_lk_in *in = (const void *)(header + 1);
	if (handle == NULL)
		handle = add_handle(fs, in->fh, header);
	/* A flock(2) lock ends with the RELEASE, not with a FLUSH. */
	if (in->lk_flags & FUSE_LK_FLOCK)
		return;
	handle->needs_flush = true;
	if (handle->is_flushing)
		handles_await_response(&fs->handles, handle, NULL);
	map_put(&fs->handles.locked, header->nodeid, fs);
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
	else if (!wire_is_congested(&fs->server.wire))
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
		if (handle != NULL && prepare_write(&fs->handles, &fs->inodes, header, handle))
			acknowledge_write(fs, header);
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
			add_handle(fs, ((const struct fuse_ioctl_in *)(header + 1))->fh, header);
		break;
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		if (handle != NULL && is_command_canceled(&fs->commands, &handle->origin))
			((struct fuse_release_in *)(header + 1))->release_flags |= RELEASE_CANCELED_FLAG;
		if (handle != NULL)
			handles_remove(&fs->handles, handle);
		kernel_respond(fs, header, 0, "", 0);
		break;
	case FUSE_SETATTR:
		drop_pushed_attributes(&fs->inodes, header->nodeid);
		/* fall through */
	case FUSE_GETATTR:
		flush_with_request(&fs->handles, header);
		break;
	case FUSE_FALLOCATE:
		drop_pushed_attributes(&fs->inodes, header->nodeid);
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
	fs->server.request_count += 1;
	header->pid = command;
	if (changes_content(header)) {
		set_last_write(&fs->inodes, header->nodeid, fs->server.request_count);
		drop_changed_blocks(&fs->manifests, header);
	}
	prepare_to_forward(fs, header, handles_find_for_request(&fs->handles, header));
	written_files_record_request(&fs->written, header);
}

void commit_deferred_request(void *fs, struct deferred_message *message)
{
	commit_request(fs, (void *)message->body, message->label.command);
}

static bool is_batchable(struct remote_fs *fs, const struct fuse_in_header *header)
{
	if (!fs->connections.is_for_recipes || header->opcode != FUSE_WRITE)
		return false;
	const struct handle *handle = handles_find_for_request(&fs->handles, header);
	return handle != NULL && may_write_behind(&fs->handles, handle, (const void *)(header + 1));
}

void send_or_defer_request(struct remote_fs *fs, struct fuse_in_header *header, uint32_t command)
{
	struct wire *wire = &fs->server.wire;
	if (try_defer_request(wire, header, command))
		return;
	bool may_wait = is_batchable(fs, header);
	if (may_wait && can_merge_write(&fs->batch, wire, header, command)) {
		merge_write(&fs->batch, wire, header);
		/* The file server will count both as one request. */
		fs->server.request_count -= 1;
		commit_request(fs, header, command);
		return;
	}
	commit_request(fs, header, command);
	size_t offset = buffer_length(&wire->queued);
	wire_send(wire, MESSAGE_REQUEST, header, header->len, NULL, 0);
	if (may_wait)
		add_to_batch(&fs->batch, wire, offset);
}
