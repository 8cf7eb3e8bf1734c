/* Builds and sends responses, and checks the directory entry that a request addresses. */
#include "request.h"

#include <errno.h>
#include <string.h>

#include "server/access/export-policy.h"
#include "server/coherence/lock-response.h"
#include "server/runtime/output.h"
#include "server/tree/mount-points.h"
#include "server/tree/open-inode.h"

/*
 * NFS and other filesystems let kernel-internal codes escape. The remote kernel would reject such a response, and
 * its process would wait forever.
 */
static int to_fuse_error(int error)
{
	enum { FIRST_INTERNAL_ERROR = 512, INTERNAL_NOT_SUPPORTED = 524 };
	return error < FIRST_INTERNAL_ERROR ? error : error == INTERNAL_NOT_SUPPORTED ? EOPNOTSUPP : EIO;
}

/* Returns true if the response may reveal a file, and so is a MESSAGE_ORDERED_RESPONSE. */
static bool has_ordered_response(uint32_t opcode)
{
	return opcode == FUSE_LOOKUP || opcode == FUSE_GETATTR || opcode == FUSE_READDIR ||
	       opcode == FUSE_READDIRPLUS || opcode == FUSE_CREATE || opcode == FUSE_MKDIR ||
	       opcode == FUSE_SYMLINK || opcode == FUSE_LINK;
}

void send_response(struct server *server, const struct fuse_in_header *header, int error, const void *body,
                   size_t length)
{
	struct fuse_out_header out = {
		.len = (uint32_t)(sizeof out + (error == 0 ? length : 0)),
		.error = -to_fuse_error(error),
		.unique = header->unique,
	};
	uint32_t opcode = header->opcode;
	if (error == 0 && (opcode == FUSE_SETLK || opcode == FUSE_SETLKW || opcode == FUSE_IOCTL))
		send_lock_response(server, &out, body);
	else if (error == 0 && opcode == FUSE_READ)
		send_content(server->output,
		             (struct message_label){MESSAGE_RESPONSE, header->pid, header->nodeid}, &out,
		             sizeof out, body, length);
	else
		send_message(server->output,
		             has_ordered_response(opcode) ? MESSAGE_ORDERED_RESPONSE : MESSAGE_RESPONSE, &out,
		             sizeof out, body, out.len - sizeof out);
}

void *init_response(struct request *request, size_t length)
{
	request->out_length = length;
	return memset(request->out, 0, length);
}

int check_entry(struct filesystem *fs, struct inode *directory, const char *name, bool is_change)
{
	int error = enter_directory(fs, directory);
	if (error != 0)
		return error;
	if (find_mount_point(fs->server->mount_points, directory, name, true) != NULL)
		return is_change ? EBUSY : 0;
	return is_change ? check_entry_change(fs, directory, name)
	                 : check_directory_access(fs, directory, S_IXOTH);
}
