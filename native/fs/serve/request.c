#include "request.h"

#include <errno.h>
#include <limits.h>
#include <string.h>

#include "hash.h"

static enum message_type type_of_answer(uint32_t opcode)
{
	switch (opcode) {
	case FUSE_LOOKUP:
	case FUSE_GETATTR:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
	case FUSE_CREATE:
	case FUSE_MKDIR:
	case FUSE_LINK:
	case FUSE_SYMLINK:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		return MESSAGE_ANSWER_IN_ORDER;
	default:
		return MESSAGE_ANSWER;
	}
}

void answer(struct server *server, const struct fuse_in_header *head, int error, const void *body,
            size_t length)
{
	struct fuse_out_header out = {
		.len = (uint32_t)(sizeof out + (error == 0 ? length : 0)),
		.error = -error,
		.unique = head->unique,
	};
	wire_send(&server->wire, type_of_answer(head->opcode), &out, sizeof out, body, out.len - sizeof out);
}

bool is_there_already(const struct request *request, const void *content, size_t length)
{
	uint8_t hash[HASH_BYTES];
	if (request->guess == NULL)
		return false;
	hash_bytes(content, length, hash);
	return memcmp(hash, request->guess, sizeof hash) == 0;
}

void *answer_with(struct request *request, size_t length)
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

/*
 * ssh goes on without a key that is not there. It wants to make a socket in `.ssh`, or in a directory there, and goes on
 * without that only if the path is no valid one.
 */
static int error_of_ssh(const struct file *directory, const char *name, bool is_change)
{
	struct statx status;
	bool is_directory =
		read_status(directory->descriptor, name, &status) == 0 && S_ISDIR(status.stx_mode);
	return is_change || is_directory ? EINVAL : ENOENT;
}

int read_name(struct server *server, struct request *request, struct file *directory, bool is_change,
              const char **name)
{
	*name = (const char *)request->rest;
	const uint8_t *end = memchr(request->rest, '\0', request->rest_length);
	int error = end == NULL ? EINVAL : check_name(*name);
	if (error == 0)
		error = enter_directory(server, directory);
	if (error != 0)
		return error;
	request->rest_length -= (size_t)(end + 1 - request->rest);
	request->rest = end + 1;
	if (place_at(server, directory, *name, true) != NULL)
		return is_change ? EBUSY : 0;
	if (is_secret(&server->shown, directory, *name))
		return directory->is_ssh ? error_of_ssh(directory, *name, is_change) : EACCES;
	return is_change ? check_name_change(&server->shown, directory, *name)
	                 : check_use(&server->shown, directory, S_IXOTH);
}
