/* Helpers for request handlers: parsing and checking names, and building and sending responses. */
#include "request.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

/*
 * NFS and other filesystems let kernel-internal codes escape. The remote kernel would reject such a response, and
 * its process would wait forever.
 */
static int to_fuse_error(int error)
{
	enum { FIRST_INTERNAL_ERROR = 512, INTERNAL_NOT_SUPPORTED = 524 };
	return error < FIRST_INTERNAL_ERROR ? error : error == INTERNAL_NOT_SUPPORTED ? EOPNOTSUPP : EIO;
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
		send_content(server, (struct message_label){MESSAGE_RESPONSE, header->pid, header->nodeid},
		             &out, sizeof out, body, length);
	else
		send_message(server,
		             has_ordered_response(opcode) ? MESSAGE_ORDERED_RESPONSE : MESSAGE_RESPONSE, &out,
		             sizeof out, body, out.len - sizeof out);
}

void *init_response(struct request *request, size_t length)
{
	request->out_length = length;
	return memset(request->out, 0, length);
}

static int check_name(const char *name)
{
	if (name[0] == '\0' || strchr(name, '/') || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
		return EINVAL;
	return strlen(name) > NAME_MAX ? ENAMETOOLONG : 0;
}

int read_and_check_name(struct filesystem *fs, struct request *request, struct inode *directory,
                        bool is_change, const char **name)
{
	*name = (const char *)request->payload;
	const uint8_t *end = memchr(request->payload, '\0', request->payload_length);
	int error = end == NULL ? EINVAL : check_name(*name);
	if (error == 0)
		error = enter_directory(fs, directory);
	if (error != 0)
		return error;
	request->payload_length -= (size_t)(end + 1 - request->payload);
	request->payload = end + 1;
	if (find_mount_point(fs, directory, *name, true) != NULL)
		return is_change ? EBUSY : 0;
	return is_change ? check_entry_change(fs, directory, *name)
	                 : check_directory_access(fs, directory, S_IXOTH);
}
