/*
 * Handles GETXATTR, LISTXATTR, SETXATTR and REMOVEXATTR. Only `user.*` attributes and POSIX ACLs are exported,
 * because the others hold privileges or security labels of the local node.
 */
#include <errno.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <string.h>
#include <sys/xattr.h>

#include "server/protocol/acl.h"
#include "request.h"
#include "wire/xattr-names.h"

_Static_assert(XATTR_SIZE_MAX <= DATA_BYTES_MAX && XATTR_LIST_MAX <= DATA_BYTES_MAX,
               "a response holds any xattr");

/* Removes the names that the node must not see from a result of listxattr(2). Returns the new length. */
static size_t filter_names(char *names, size_t length)
{
	size_t retained = 0;
	for (size_t at = 0, size; at < length; at += size) {
		size = strlen(names + at) + 1;
		if (is_exported_xattr(names + at)) {
			memmove(names + retained, names + at, size);
			retained += size;
		}
	}
	return retained;
}

bool has_exported_xattrs(const char *path)
{
	char names[512];
	ssize_t length = listxattr(path, names, sizeof names);
	return length < 0 ? errno != EOPNOTSUPP : filter_names(names, (size_t)length) > 0;
}

/* Reads the attribute's name from the request, and opens the inode. Returns 0 or an errno value. */
static int read_xattr_name(struct filesystem *fs, struct request *request, const char **name)
{
	const uint8_t *end = memchr(request->payload, '\0', request->payload_length);
	if (end == NULL)
		return EINVAL;
	*name = (const char *)request->payload;
	request->payload_length -= (size_t)(end + 1 - request->payload);
	request->payload = end + 1;
	return is_exported_xattr(*name) ? open_inode(fs, request->inode) : EOPNOTSUPP;
}

/* Completes a response whose `length` bytes are in the buffer. A request of size 0 asks only for the length. */
static int respond_with_value(struct request *request, size_t length)
{
	const struct fuse_getxattr_in *in = request->in;
	request->out_length = length;
	if (in->size != 0)
		return length > in->size ? ERANGE : 0;
	struct fuse_getxattr_out *out = init_response(request, sizeof *out);
	out->size = (uint32_t)length;
	return 0;
}

int do_getxattr(struct filesystem *fs, struct request *request)
{
	const char *name;
	int error = read_xattr_name(fs, request, &name);
	/* An ACL is as public as the mode. Other attributes count as content. */
	if (error == 0 && !is_acl_xattr(name))
		error = check_read(fs, request->inode);
	if (error != 0)
		return error;
	ssize_t result = getxattr(proc_fd_path(request->inode).text, name, request->out, XATTR_SIZE_MAX);
	/* The remote kernel would fail its permission check if it could not read the ACL. */
	if (result < 0)
		return errno == EOPNOTSUPP && is_acl_xattr(name) ? ENODATA : errno;
	size_t length = (size_t)result;
	if (is_acl_xattr(name))
		error = to_remote_acl(&fs->server->identity.ids, request->out, &length);
	return error != 0 ? error : respond_with_value(request, length);
}

int do_listxattr(struct filesystem *fs, struct request *request)
{
	int error = open_inode(fs, request->inode);
	if (error != 0)
		return error;
	ssize_t length = listxattr(proc_fd_path(request->inode).text, request->out, XATTR_LIST_MAX);
	if (length < 0)
		return errno;
	return respond_with_value(request, filter_names(request->out, (size_t)length));
}

/* Sets an attribute to the request's payload. Returns 0 or an errno value. */
static int write_value(struct filesystem *fs, struct request *request, const char *name)
{
	const struct setxattr_in *in = request->in;
	size_t length = in->size;
	if (length > request->payload_length || length > XATTR_SIZE_MAX)
		return EINVAL;
	/* The response has no body, so its buffer is free. */
	void *value = memcpy(request->out, request->payload, length);
	int error = is_acl_xattr(name) ? to_local_acl(&fs->server->identity.ids, value, &length) : 0;
	if (error != 0 && is_single_id(&fs->server->identity.ids))
		notify_about_ownership(request, request->inode, "cannot set the ACL of");
	if (error != 0)
		return error;
	return BLOCKING_CALL(fs, setxattr(proc_fd_path(request->inode).text, name, value, length,
	                                  (int)in->flags)) < 0
	               ? errno
	               : 0;
}

/*
 * Checks a new access ACL like the mode that it implies. Programs such as cp set plain modes this way too. An
 * entry for a named user or group counts as access for everyone.
 */
static int check_acl_change(struct filesystem *fs, const struct request *request)
{
	enum { HEADER_BYTES = 4, ENTRY_BYTES = 8 };
	struct statx status;
	int error = stat_file(request->inode->descriptor, "", &status);
	if (error != 0)
		return error;
	mode_t mode = status.stx_mode & 07000;
	for (size_t at = HEADER_BYTES; at + ENTRY_BYTES <= request->payload_length; at += ENTRY_BYTES) {
		uint8_t tag = request->payload[at];
		mode_t permissions = request->payload[at + 2] & 07;
		if (tag == ACL_GROUP_OBJ || tag == ACL_MASK)
			mode |= permissions << 3;
		else if (tag == ACL_OTHER)
			mode |= permissions;
		else if (tag != ACL_USER_OBJ)
			mode |= permissions << 3 | permissions;
	}
	return check_mode_change(fs, request->inode, mode);
}

int do_change_xattr(struct filesystem *fs, struct request *request)
{
	const char *name;
	struct inode *inode = request->inode;
	int error = read_xattr_name(fs, request, &name);
	if (error == 0)
		error = check_write(fs, inode);
	if (error == 0 && strcmp(name, ACCESS_ACL_NAME) == 0 && request->header->opcode == FUSE_SETXATTR)
		error = check_acl_change(fs, request);
	if (error != 0)
		return error;
	if (request->header->opcode == FUSE_SETXATTR)
		error = write_value(fs, request, name);
	else
		error = BLOCKING_CALL(fs, removexattr(proc_fd_path(inode).text, name)) < 0 ? errno : 0;
	if (error != 0)
		return error;
	/* An access ACL includes the mode. */
	if (strcmp(name, ACCESS_ACL_NAME) == 0)
		update_access_hints(fs, inode);
	inode->identity.is_probed = false;
	refresh_and_push_attributes(fs, inode);
	return 0;
}
