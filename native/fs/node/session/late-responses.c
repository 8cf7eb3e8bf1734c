/* Sends the requests that the kernel would have sent, had it received the response to an abandoned request. */
#include "mount.h"

void send_own_request(struct remote_fs *fs, const struct fuse_in_header *header, const void *body)
{
	fs->request_count += 1;
	wire_send(&fs->wire, MESSAGE_REQUEST, header, sizeof *header, body, header->len - sizeof *header);
}

/* No response follows, so the ID does not matter, as long as it is no handle's. */
static void send_request(struct remote_fs *fs, uint32_t opcode, uint64_t nodeid, const void *body,
                         size_t length)
{
	struct fuse_in_header header = {
		.len = (uint32_t)(sizeof header + length), .opcode = opcode, .nodeid = nodeid};
	send_own_request(fs, &header, body);
}

void send_forget(struct remote_fs *fs, uint64_t nodeid)
{
	send_request(fs, FUSE_FORGET, nodeid, &(struct fuse_forget_in){1}, sizeof(struct fuse_forget_in));
}

/* A lock that has been granted already ends when the process closes the file, as usual. */
void cancel_lock_request(struct remote_fs *fs, const struct fuse_in_header *request)
{
	struct fuse_interrupt_in in = {request->unique};
	if (request->opcode == FUSE_SETLK || request->opcode == FUSE_SETLKW)
		send_request(fs, FUSE_INTERRUPT, 0, &in, sizeof in);
}

static void forget_entry(struct remote_fs *fs, const struct fuse_entry_out *entry)
{
	if (entry->nodeid == 0)
		return;
	drop_pushed_attributes(fs, entry->nodeid);
	send_forget(fs, entry->nodeid);
}

static void release_handle(struct remote_fs *fs, uint64_t nodeid, uint64_t id)
{
	struct handle *handle = handles_find(&fs->handles, id);
	if (handle == NULL)
		return;
	handles_remove(&fs->handles, handle);
	send_request(fs, FUSE_RELEASE, nodeid, &(struct fuse_release_in){.fh = id},
	             sizeof(struct fuse_release_in));
}

void release_late_response(struct remote_fs *fs, const struct fuse_in_header *request, const uint8_t *body,
                           size_t length)
{
	const struct fuse_entry_out *entry = (const void *)body;
	if (request->opcode == FUSE_OPEN) {
		release_handle(fs, request->nodeid, request->unique);
	} else if (returns_entry(request->opcode) && length >= sizeof *entry) {
		release_handle(fs, entry->nodeid, request->unique);
		forget_entry(fs, entry);
	} else if (request->opcode == FUSE_READDIRPLUS) {
		for (struct fuse_direntplus *each = NULL; (each = next_dirent(body, length, each)) != NULL;)
			forget_entry(fs, &each->entry_out);
	}
}
