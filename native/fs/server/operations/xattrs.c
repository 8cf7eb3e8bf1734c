/*
 * Handles GETXATTR, LISTXATTR, SETXATTR and REMOVEXATTR. Only `user.*` attributes and POSIX ACLs are exported,
 * because the others hold privileges or security labels of the local node.
 */
#include "xattrs.h"

#include <errno.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <sys/xattr.h>

#include "owner-changes.h"
#include "server/access/export-policy.h"
#include "server/access/ownership.h"
#include "server/coherence/remote-changes.h"
#include "server/inodes/file-status.h"
#include "server/protocol/acl.h"
#include "server/runtime/blocking-call.h"
#include "server/tree/open-inode.h"
#include "wire/xattr-names.h"

_Static_assert(XATTR_SIZE_MAX <= DATA_BYTES_MAX && XATTR_LIST_MAX <= DATA_BYTES_MAX,
               "a response holds any xattr");

/* The sizes of an ACL's parts, and of an ACL with only the three base entries, which says no more than a mode. */
enum { ACL_HEADER_BYTES = 4, ACL_ENTRY_BYTES = 8, BASE_ACL_BYTES = ACL_HEADER_BYTES + 3 * ACL_ENTRY_BYTES };

/* Opens the inode, if the attribute is exported. Returns 0 or an errno value. */
static int open_for_xattr(struct filesystem *fs, struct inode *inode, const char *name)
{
	return is_exported_xattr(name) ? open_inode(fs, inode) : EOPNOTSUPP;
}

/* Completes a response whose `length` bytes are in the buffer. A request of size 0 asks only for the length. */
static int respond_with_value(struct request *request, const struct xattr_args *in, size_t length)
{
	request->out_length = length;
	if (in->size != 0)
		return length > in->size ? ERANGE : 0;
	struct fuse_getxattr_out *out = init_response(request, sizeof *out);
	out->size = (uint32_t)length;
	return 0;
}

int do_getxattr(struct filesystem *fs, struct request *request, const struct xattr_args *in)
{
	const char *name = in->name;
	int error = open_for_xattr(fs, request->inode, name);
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
		error = to_remote_acl(fs->server->ids, request->out, &length);
	return error != 0 ? error : respond_with_value(request, in, length);
}

int do_listxattr(struct filesystem *fs, struct request *request, const struct xattr_args *in)
{
	int error = open_inode(fs, request->inode);
	if (error != 0)
		return error;
	ssize_t length = listxattr(proc_fd_path(request->inode).text, request->out, XATTR_LIST_MAX);
	if (length < 0)
		return errno;
	return respond_with_value(request, in, filter_xattr_names(request->out, (size_t)length));
}

/* Sets an attribute. Returns 0 or an errno value. */
static int write_value(struct filesystem *fs, struct request *request, const struct xattr_args *in)
{
	const char *name = in->name;
	size_t length = in->size;
	/* The response has no body, so its buffer is free. */
	void *value = memcpy(request->out, in->value, length);
	int error = is_acl_xattr(name) ? to_local_acl(fs->server->ids, value, &length) : 0;
	if (error != 0 && is_single_id(fs->server->ids))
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
static int check_acl_change(struct filesystem *fs, const struct request *request, const struct xattr_args *in)
{
	struct statx status;
	int error = stat_file(request->inode->descriptor, "", &status);
	if (error != 0)
		return error;
	mode_t mode = status.stx_mode & 07000;
	for (size_t at = ACL_HEADER_BYTES; at + ACL_ENTRY_BYTES <= in->size; at += ACL_ENTRY_BYTES) {
		uint8_t tag = in->value[at];
		mode_t permissions = in->value[at + 2] & 07;
		if (tag == ACL_GROUP_OBJ || tag == ACL_MASK)
			mode |= permissions << 3;
		else if (tag == ACL_OTHER)
			mode |= permissions;
		else if (tag == ACL_USER_OBJ)
			mode |= permissions << 6;
		else
			mode |= permissions << 3 | permissions;
	}
	return check_mode_change(fs, request->inode, mode);
}

/* Returns whether a request creates, changes or removes an ACL, as opposed to only setting a mode. */
static bool changes_acl(const struct inode *inode, const struct xattr_args *in)
{
	size_t empty_bytes = strcmp(in->name, ACCESS_ACL_NAME) == 0 ? BASE_ACL_BYTES : ACL_HEADER_BYTES;
	if (!is_acl_xattr(in->name))
		return false;
	if (in->value != NULL && in->size > empty_bytes)
		return true;
	/* An ACL that cannot be read may exist. */
	ssize_t size = getxattr(proc_fd_path(inode).text, in->name, NULL, 0);
	return size > 0 || (size < 0 && errno != ENODATA && errno != ENOTSUP);
}

int do_change_xattr(struct filesystem *fs, struct request *request, const struct xattr_args *in)
{
	const char *name = in->name;
	struct inode *inode = request->inode;
	int error = open_for_xattr(fs, request->inode, name);
	if (error == 0)
		error = check_write(fs, inode);
	if (error == 0 && changes_acl(inode, in))
		error = check_access_change(fs, inode);
	if (error == 0 && strcmp(name, ACCESS_ACL_NAME) == 0 && in->value != NULL)
		error = check_acl_change(fs, request, in);
	if (error != 0)
		return error;
	if (in->value != NULL)
		error = write_value(fs, request, in);
	else
		error = BLOCKING_CALL(fs, removexattr(proc_fd_path(inode).text, name)) < 0 ? errno : 0;
	if (error != 0)
		return error;
	/* An access ACL includes the mode. */
	if (strcmp(name, ACCESS_ACL_NAME) == 0)
		update_access_hints(fs, inode);
	inode->access.is_probed = false;
	refresh_and_push_attributes(fs, inode);
	return 0;
}
