/* Passes the lookups of FIFOs and the file server's messages to the pipe thread, and acts for that thread. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "pipe-relay.h"

static void finish_lookup(struct remote_fs *fs, const struct pipe_lookup *lookup)
{
	const struct fuse_entry_out *entry = &lookup->response.entry;
	struct fuse_in_header request = {.unique = lookup->response.header.unique};
	if (lookup->error != 0)
		send_forget(fs, entry->nodeid);
	kernel_respond(fs, &request, lookup->error, entry, lookup->error == 0 ? sizeof *entry : 0);
}

bool try_hold_pipe_lookup(struct remote_fs *fs, const struct fuse_out_header *response)
{
	const struct lookup_response *found = (const void *)response;
	if (response->len != sizeof *found || !S_ISFIFO(found->entry.attr.mode))
		return false;
	const struct pending_request *request = map_get(&fs->pending.by_id, response->unique);
	if (request == NULL || request->header.opcode != FUSE_LOOKUP || request->state != REQUEST_WAITING)
		return false;
	struct pipe_lookup lookup;
	memset(&lookup, 0, sizeof lookup);
	lookup.response = *found;
	lookup.origin = request->origin;
	if (fs->pipes.wire != NULL || (fs->pipes.wire = start_pipe_thread(fs)) != NULL) {
		wire_send(fs->pipes.wire, MESSAGE_RESPONSE, &lookup, sizeof lookup, NULL, 0);
	} else {
		lookup.error = ENOMEM;
		finish_lookup(fs, &lookup);
	}
	return true;
}

/* Gives the FIFO a second name, in the connection's root, because its real directory may be locked. */
static void respond_with_alias(struct remote_fs *fs, struct connection *connection,
                               const struct fuse_in_header *request, const struct fuse_entry_out *entry)
{
	send_pipe_reference(fs, entry->nodeid);
	kernel_respond(fs, request, 0, entry, sizeof *entry);
	/* A cached dentry would keep the inode alive. */
	struct dentry_invalidation removal =
		make_dentry_invalidation(FUSE_ROOT_ID, (const char *)(request + 1));
	notifier_add(&connection->dentry_notifier, NOTIFICATION_FOR_KERNEL, &removal, removal.header.len);
}

bool try_pipe_thread_request(struct remote_fs *fs, struct connection *connection,
                             const struct fuse_in_header *request)
{
	if (fs->pipes.wire == NULL || request->pid != fs->pipes.thread_id)
		return false;
	const struct fuse_entry_out *entry = fs->pipes.current_entry;
	if (request->opcode == FUSE_LOOKUP)
		respond_with_alias(fs, connection, request, entry);
	else if (request->opcode == FUSE_GETATTR && request->nodeid == entry->nodeid)
		/* The thread must not wait for the network. These attributes expire at once. */
		kernel_respond(fs, request, 0, &(struct fuse_attr_out){.attr = entry->attr},
		               sizeof(struct fuse_attr_out));
	else
		return false;
	return true;
}

bool receive_pipe_message(struct remote_fs *fs, const void *body, size_t length)
{
	const struct pipe_message *message = body;
	if (length < sizeof *message || fs->pipes.wire == NULL)
		return false;
	buffer_append(&fs->pipes.delayed, &length, sizeof length);
	buffer_append(&fs->pipes.delayed, body, length);
	/* The invalidation of a dentry may be waiting for the very lookup that these messages complete. */
	barrier_add_pipe_message(fs, ++fs->pipes.received_count,
	                         message->type != PIPE_OPENED && message->type != PIPE_FENCED);
	return true;
}

void pass_pipe_messages(struct pipe_link *link, uint64_t number)
{
	for (size_t length; link->passed_count < number; link->passed_count += 1) {
		memcpy(&length, buffer_front(&link->delayed), sizeof length);
		wire_send(link->wire, MESSAGE_PIPE, buffer_front(&link->delayed) + sizeof length, length,
		          NULL, 0);
		buffer_consume(&link->delayed, sizeof length + length);
	}
}

struct pollfd flush_pipe_link(struct pipe_link *link)
{
	if (link->wire == NULL)
		return (struct pollfd){.fd = -1};
	wire_flush(link->wire);
	return (struct pollfd){link->wire->input,
	                       buffer_length(&link->wire->queued) > 0 ? POLLIN | POLLOUT : POLLIN, 0};
}

static bool on_thread_message(void *fs, const struct message *message, const void *body)
{
	struct fuse_in_header *request = (void *)body;
	if (message->type == MESSAGE_RESPONSE)
		finish_lookup(fs, body);
	else
		send_or_defer_request(fs, request, request->pid);
	return true;
}

bool read_pipe_link(struct remote_fs *fs)
{
	return wire_fill(fs->pipes.wire) && wire_dispatch(fs->pipes.wire, on_thread_message, fs);
}
