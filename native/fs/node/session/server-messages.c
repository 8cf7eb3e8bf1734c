/*
 * Validates each message from the file server, and passes it to the layers that it concerns. Runs the control
 * commands (MESSAGE_CONTROL), with which the file server adds mounts and waits for invalidations.
 */
#include "server-messages.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "command-registry.h"
#include "kernel-requests.h"
#include "memory.h"
#include "node/cache/block-reads.h"
#include "node/cache/repeated-lookups.h"
#include "node/kernel/fuse-device.h"
#include "node/kernel/invalidations.h"
#include "node/namespace/mount-namespace.h"
#include "node/namespace/namespace-usage.h"
#include "node/writes/write-behind.h"
#include "passthrough.h"
#include "responses.h"

struct control_command {
	struct control_result result;
	char text[];
};

static void run_command(void *context, void *data)
{
	const struct remote_fs *fs = context;
	struct control_command *command = data;
	if (command->result.id == 0)
		command->result.error = (uint32_t)namespace_pivot_root();
	else
		command->result.error =
			(uint32_t)namespace_run_control_command(&fs->connections, command->text);
}

static void send_result(void *context, void *data)
{
	struct remote_fs *fs = context;
	const struct control_result *result = data;
	size_t offset = buffer_length(&fs->server.wire.queued);
	wire_send(&fs->server.wire, MESSAGE_CONTROL_RESULT, result, sizeof *result, NULL, 0);
	/* Nobody waits for the result of a sync point, so it can accompany the command's first request. */
	if (fs->connections.is_for_recipes && result->id & CONTROL_SYNC_POINT_BIT)
		add_to_batch(&fs->batch, &fs->server.wire, offset);
}

static void start_command(void *context, void *data)
{
	struct remote_fs *fs = context;
	struct control_command *command = data;
	uint32_t id = command->result.id;
	if (id == 0 || command->text[0] != '\0') {
		struct task task = {.run = run_command, .complete = send_result, .context = fs};
		task.data = copy_bytes(command, sizeof *command + strlen(command->text) + 1);
		task_queue_add(&fs->submounts.mounters.controller, task);
		return;
	}
	/* The empty command must not wait for a mount, which may hang on an unresponsive filesystem. */
	if (id & CONTROL_SYNC_POINT_BIT) {
		fs->replayer.sync_point = id;
		publish_sync_point(fs->commands.registry, id & ~CONTROL_SYNC_POINT_BIT);
	}
	send_result(fs, &command->result);
}

void queue_control_command(struct remote_fs *fs, uint32_t id, const char *text)
{
	/* This one runs immediately, because a hung NFS server can stall the invalidations. */
	if (strcmp(text, "unused") == 0) {
		bool is_in_use = is_namespace_in_use(&fs->connections, fs->commands.proc);
		send_result(fs, &(struct control_result){id, is_in_use ? EBUSY : 0});
		return;
	}
	int64_t cache_bytes;
	if (sscanf(text, "cache-size %" SCNd64, &cache_bytes) == 1) {
		fs->disk_cache.space.configured_bytes = cache_bytes;
		send_result(fs, &(struct control_result){id, 0});
		return;
	}
	uint32_t command_id;
	if (sscanf(text, "report-waits %" SCNu32, &command_id) == 1) {
		report_waits(&fs->waits, command_id);
		send_result(fs, &(struct control_result){id, 0});
		return;
	}
	if (strcmp(text, "prune") == 0)
		release_all_entries(&fs->directories);
	struct control_command *command = allocate(1, sizeof *command + strlen(text) + 1);
	command->result.id = id;
	strcpy(command->text, text);
	barrier_add(&fs->connections, BARRIER_ALL,
	            (struct task){.complete = start_command, .context = fs, .data = command});
}

static bool ends_with_string(const struct message *message, const char *body, size_t offset)
{
	return message->length > offset && body[message->length - 1] == '\0';
}

static bool is_well_formed(const struct message *message, const void *body)
{
	const struct fuse_out_header *header = body;
	switch (message->type) {
	case MESSAGE_RESPONSE:
	case MESSAGE_ORDERED_RESPONSE:
	case MESSAGE_LOCK_RESPONSE:
	case MESSAGE_INVALIDATE:
		return message->length >= sizeof *header && message->length == header->len;
	case MESSAGE_HASHES:
	case MESSAGE_BLOCK:
		return has_valid_blocks(message, body);
	case MESSAGE_ATTRIBUTES:
		return message->length == sizeof(struct pushed_attributes);
	case MESSAGE_WRITE_CREDIT:
		return message->length == sizeof(struct write_credit);
	case MESSAGE_HINTS:
		return message->length == sizeof(struct inode_hints);
	case MESSAGE_LISTING:
		return message->length >= sizeof(struct listing_header);
	case MESSAGE_PROGRAM_CHANGED:
		return message->length >= sizeof(struct changed_program);
	case MESSAGE_NAME_CHANGED:
		return ends_with_string(message, body, sizeof(struct changed_name));
	case MESSAGE_FILE_EVENT:
		return ends_with_string(message, body, sizeof(struct file_event));
	case MESSAGE_CONTROL:
		return ends_with_string(message, body, sizeof(uint32_t));
	default:
		return message->length == sizeof(uint64_t);
	}
}

static void on_response(struct remote_fs *fs, const struct fuse_out_header *response)
{
	if (!(response->unique & FETCH_REQUEST_BIT)) {
		written_files_record_response(&fs->written, response);
		handles_record_response(&fs->handles, response);
		deliver_response(fs, response, response + 1);
		return;
	}
	struct manifest *manifest = finish_fetch(&fs->manifests, response);
	if (manifest == NULL)
		return;
	retry_waiting_reads(fs, manifest);
	if (manifest->is_forgotten)
		forget_manifest(&fs->manifests, manifest->nodeid);
}

static void on_ordered_response(struct remote_fs *fs, enum barrier_scope scope,
                                const struct fuse_out_header *response)
{
	const struct pending_request *request = map_get(&fs->pending.by_id, response->unique);
	if (request != NULL)
		record_lookup(&fs->directories, &request->header, response);
	handles_record_response(&fs->handles, response);
	deliver_in_order(fs, scope, response);
}

static void on_inode_invalidation(struct remote_fs *fs, const struct fuse_out_header *header)
{
	struct inode_invalidation message = *(const struct inode_invalidation *)header;
	uint64_t nodeid = message.body.ino;
	/* A process that has the file open would not revalidate it. */
	if (is_file_open(&fs->open_files, nodeid))
		message.body.off = 0;
	if (message.body.off != ATTRIBUTES_ONLY_OFFSET)
		invalidate_manifest(&fs->manifests, nodeid,
		                    message.body.len == EXPIRY_LENGTH ? OUTCOME_HIT : OUTCOME_MISS);
	drop_pushed_attributes(&fs->inodes, nodeid);
	drop_written_file(&fs->written, nodeid);
	invalidate_listed_inode(&fs->directories, nodeid);
	broadcast_invalidation(&fs->connections, &message.header);
	repeat_overtaking_invalidation(&fs->recent, &fs->connections, &message.header);
}

static void on_dentry_invalidation(struct remote_fs *fs, const struct fuse_out_header *header)
{
	const struct fuse_notify_inval_entry_out *body = (const void *)(header + 1);
	change_name(&fs->directories, body->parent, (const char *)(body + 1), NAME_CREATED_LOCALLY);
	broadcast_invalidation(&fs->connections, header);
}

static bool on_invalidate(struct remote_fs *fs, const struct fuse_out_header *header)
{
	if (header->error != FUSE_NOTIFY_INVAL_INODE)
		on_dentry_invalidation(fs, header);
	else if (header->len == sizeof(struct inode_invalidation))
		on_inode_invalidation(fs, header);
	else
		return false;
	return true;
}

/* Returns true if the attributes are a directory's, and differ from those that the kernel has been given. */
static bool changes_directory(const struct remote_fs *fs, const struct pushed_attributes *pushed)
{
	const struct fuse_attr *attributes = &pushed->attributes.attr;
	const struct fuse_attr_out *older = map_get(&fs->inodes.attributes, pushed->nodeid);
	return S_ISDIR(attributes->mode) && older != NULL &&
	       (older->attr.ctime != attributes->ctime || older->attr.ctimensec != attributes->ctimensec ||
	        older->attr.nlink != attributes->nlink);
}

/*
 * Keeps a lookup from undoing a command's own change to a directory. The kernel merely marks the directory's
 * attributes as stale, so another thread could still apply an older response. An invalidation makes it ignore that.
 */
static void invalidate_overtaken_lookups(struct remote_fs *fs, uint64_t nodeid)
{
	struct inode_invalidation message = {
		.header = {.len = sizeof message, .error = FUSE_NOTIFY_INVAL_INODE},
		.body = {.ino = nodeid, .off = ATTRIBUTES_ONLY_OFFSET},
	};
	const struct connection *connection =
		find_connection(&fs->connections, nodeid >> FILESYSTEM_SHIFT, 0);
	/* It must precede the change's response. Unlike other invalidations it needs no thread, because it takes no lock. */
	if (repeat_overtaking_invalidation(&fs->recent, &fs->connections, &message.header) &&
	    connection != NULL)
		kernel_send(connection, message.header, &message.body);
}

static void on_attributes(struct remote_fs *fs, const struct pushed_attributes *pushed)
{
	if (changes_directory(fs, pushed))
		invalidate_overtaken_lookups(fs, pushed->nodeid);
	update_listed_attributes(&fs->directories, pushed);
	if (cache_pushed_attributes(&fs->inodes, pushed))
		written_files_record_attributes(&fs->written, pushed);
}

static void on_blocks(struct remote_fs *fs, const struct message *message, const struct file_blocks *blocks)
{
	struct manifest *manifest = receive_blocks(&fs->manifests, message, blocks);
	if (manifest != NULL)
		retry_waiting_reads(fs, manifest);
}

static bool on_name_changed(struct remote_fs *fs, const struct changed_name *message)
{
	if (message->change > NAME_REMOVED_REMOTELY)
		return false;
	change_name(&fs->directories, message->directory, (const char *)(message + 1),
	            (enum name_change)message->change);
	return true;
}

static void on_hints(struct remote_fs *fs, const struct inode_hints *message)
{
	bool was_unverified = has_hint(&fs->inodes, message->nodeid, HINT_NEEDS_REVALIDATION);
	bool is_unverified = (message->hints & HINT_NEEDS_REVALIDATION) != 0;
	if (is_unverified && !was_unverified)
		mark_unverified(&fs->open_files, message->nodeid);
	else if (was_unverified && !is_unverified)
		mark_verified(&fs->open_files, message->nodeid);
	map_put(&fs->inodes.hints, message->nodeid, (void *)(uintptr_t)message->hints);
}

/* Handles the messages that consist of the ID of an inode, a filesystem or a handle. */
static bool on_id(struct remote_fs *fs, uint32_t type, uint64_t id)
{
	switch (type) {
	case MESSAGE_REPLACED:
		map_put(&fs->inodes.replaced, id, fs);
		release_entries(&fs->directories, id, ENTRY_STALE);
		return true;
	case MESSAGE_LISTING_REVOKED:
		drop_listing(&fs->directories, id);
		return true;
	case MESSAGE_FORGOTTEN:
		drop_listing(&fs->directories, id);
		forget_cached_inode(fs, id, false);
		return true;
	case MESSAGE_UNMOUNTED:
		retire_connections(&fs->connections, id);
		return true;
	case MESSAGE_FILESYSTEM_BLOCKED:
		record_blocked_filesystem(&fs->pending, id);
		return true;
	case MESSAGE_WRITE_FAILED:
		record_write_failure(&fs->handles, id);
		return true;
	default:
		return false;
	}
}

bool handle_server_message(void *receiver, const struct message *message, const void *body)
{
	struct remote_fs *fs = receiver;
	if (!is_well_formed(message, body))
		return false;
	switch (message->type) {
	case MESSAGE_RESPONSE:
		on_response(fs, body);
		return true;
	case MESSAGE_ORDERED_RESPONSE:
		on_ordered_response(fs, BARRIER_CONTENT, body);
		return true;
	case MESSAGE_LOCK_RESPONSE:
		on_ordered_response(fs, BARRIER_ALL, body);
		return true;
	case MESSAGE_INVALIDATE:
		return on_invalidate(fs, body);
	case MESSAGE_ATTRIBUTES:
		on_attributes(fs, body);
		return true;
	case MESSAGE_HASHES:
	case MESSAGE_BLOCK:
		on_blocks(fs, message, body);
		return true;
	case MESSAGE_LISTING:
		return add_listing(&fs->directories, body, message->length);
	case MESSAGE_NAME_CHANGED:
		return on_name_changed(fs, body);
	case MESSAGE_WRITE_CREDIT:
		set_write_credit(&fs->handles, body);
		return true;
	case MESSAGE_HINTS:
		on_hints(fs, body);
		return true;
	case MESSAGE_PROGRAM_CHANGED:
		stop_changed_program(&fs->program_searcher, body, message->length);
		return true;
	case MESSAGE_FILE_EVENT:
		barrier_add(&fs->connections, BARRIER_ALL,
		            (struct task){.complete = queue_file_event,
		                          .context = &fs->replayer,
		                          .data = copy_bytes(body, message->length)});
		return true;
	case MESSAGE_CONTROL:
		queue_control_command(fs, *(const uint32_t *)body, (const char *)body + sizeof(uint32_t));
		return true;
	default:
		return on_id(fs, message->type, *(const uint64_t *)body);
	}
}
