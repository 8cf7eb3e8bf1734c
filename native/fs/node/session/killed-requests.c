/* Fails the requests of processes that are being killed, so that they can exit during an outage (pending-requests.h). */
#include "killed-requests.h"

#include <errno.h>

#include "clock.h"
#include "node/kernel/fuse-device.h"
#include "node/requests/deferred-requests.h"
#include "responses.h"

static void respond_early(struct remote_fs *fs, const struct fuse_in_header *request)
{
	struct fuse_write_out written = {0};
	/* With any other error, a LOOKUP that revalidates a directory would detach the mounts below it. */
	int error = request->opcode == FUSE_LOOKUP ? ENOMEM : EIO;
	/* The kernel would report a failed write-back to whichever command closes the file next. */
	if (request->opcode == FUSE_WRITE && is_made_by_kernel(request)) {
		written.size = ((const struct fuse_write_in *)(request + 1))->size;
		error = 0;
	}
	struct fuse_out_header header = make_response_header(request, error, error == 0 ? sizeof written : 0);
	route_response(fs, &header, &written);
}

bool make_pending(struct remote_fs *fs, const struct fuse_in_header *request, struct origin origin)
{
	bool is_pending = add_pending_request(&fs->pending, request, origin);
	if (!is_pending)
		respond_early(fs, request);
	return is_pending;
}

bool try_cancel_write(struct remote_fs *fs, uint64_t id)
{
	const struct pending_request *request = map_get(&fs->pending.by_id, id);
	if (request == NULL || request->header.opcode != FUSE_WRITE || is_made_by_kernel(&request->header))
		return false;
	struct deferred_message *message = find_deferred_request(&fs->server.wire, id);
	if (message == NULL || !is_being_killed(&fs->commands, &request->origin))
		return false;
	kernel_respond(fs, (const void *)message->body, EIO, "", 0);
	cancel_deferred_message(&fs->server.wire, message);
	return true;
}

static void abandon(struct remote_fs *fs, struct pending_request *request)
{
	struct fuse_interrupt_in in = {request->header.unique};
	mark_abandoned(&fs->pending, request);
	/* A lock that has been granted already ends when the process closes the file, as usual. */
	if (request->header.opcode == FUSE_SETLK || request->header.opcode == FUSE_SETLKW)
		send_one_way(&fs->server, FUSE_INTERRUPT, 0, &in, sizeof in);
	respond_early(fs, &request->header);
}

int abandon_due_requests(struct remote_fs *fs)
{
	for (struct pending_request *each; (each = find_killed_request(&fs->pending)) != NULL;)
		if (!try_cancel_write(fs, each->header.unique))
			abandon(fs, each);
	return fs->pending.by_id.count == 0 ? -1 : ms_until(fs->pending.check_ms);
}
