/* Handles READLINK and the requests that create, link, rename and remove directory entries. */
#include "directory-operations.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "listings.h"
#include "lookup.h"
#include "owner-changes.h"
#include "server/access/export-policy.h"
#include "server/access/ownership.h"
#include "server/cache/invalidation.h"
#include "server/coherence/remote-changes.h"
#include "server/inodes/file-status.h"
#include "server/inodes/inode-table.h"
#include "server/runtime/blocking-call.h"
#include "server/runtime/bound-sockets.h"
#include "server/state/failed-writes.h"
#include "server/tree/open-inode.h"

int do_readlink(struct filesystem *fs, struct request *request)
{
	int error = open_inode(fs, request->inode);
	if (error != 0)
		return error;
	ssize_t length = readlinkat(request->inode->descriptor, "", request->out, PATH_MAX);
	if (length < 0)
		return errno;
	request->out_length = (size_t)length;
	return 0;
}

/* Checks that the export policy permits a new entry of this type and mode. */
static int check_new_entry(struct filesystem *fs, struct inode *directory, const char *name, mode_t mode)
{
	int error = check_entry(fs, directory, name, true);
	/* ssh continues without its control socket in ~/.ssh only after this error. */
	if (error == EACCES && S_ISSOCK(mode))
		return EINVAL;
	return error != 0 ? error : check_creation(fs, directory, name, mode);
}

/* Sends a new directory's listing, so that the lookups that precede the creation of its files cost nothing. */
static void list_new_directory(struct filesystem *fs, struct inode *directory, struct fuse_entry_out *out)
{
	/* Listing reads the status again. The response follows any invalidation from that, so it must not be older. */
	if (send_listing(fs, directory, LISTING_NAMES_MAX, false))
		to_fuse_attributes(fs, directory, &directory->status, &out->attr);
}

static int respond_with_new_entry(struct filesystem *fs, struct request *request, const char *name)
{
	if (request->header->opcode != FUSE_LINK)
		chown_to_creator(fs, request, request->inode->descriptor, name);
	struct fuse_entry_out *out = init_response(request, sizeof *out);
	int error = lookup_entry(fs, request->inode, name, out);
	report_name_change(fs, request->inode, name, NAME_CREATED_REMOTELY);
	struct inode *created = error == 0 ? inode_find(fs->inodes, out->nodeid) : NULL;
	if (created != NULL) {
		/*
		 * Do not let the kernel cache the attributes of a new hard link. The kernel may have written to
		 * the file since it sent this request, and these older attributes would replace its newer ones.
		 */
		if (created->nlookup > 1)
			out->attr_valid = 0;
		if (request->header->opcode != FUSE_LINK)
			created->origin.is_remote = true;
		else
			push_attributes(fs, created);
		record_remote_change(fs, created);
		refresh_and_push_attributes(fs, request->inode);
		if (request->header->opcode == FUSE_MKDIR && request->inode->remote.is_in_directory_cache)
			list_new_directory(fs, created, out);
	}
	return error;
}

int do_make_node(struct filesystem *fs, struct request *request, const char *name,
                 const struct create_args *in)
{
	int error = check_new_entry(fs, request->inode, name, in->mode);
	if (error != 0)
		return error;
	/* A remote node must never reach the local node's devices, even if the caller is the root user. */
	if (S_ISCHR(in->mode) || S_ISBLK(in->mode))
		return EPERM;
	int result, directory = request->inode->descriptor;
	mode_t mode = apply_umask(request->inode, in->mode, in->umask);
	if (request->header->opcode == FUSE_MKDIR)
		result = BLOCKING_CALL(fs, mkdirat(directory, name, mode & 07777));
	else if (S_ISSOCK(mode))
		result = BLOCKING_CALL(fs, make_socket_file(directory, name, mode, request->command->id));
	else
		result = BLOCKING_CALL(fs, mknodat(directory, name, mode, 0));
	return result < 0 ? errno : respond_with_new_entry(fs, request, name);
}

int do_symlink(struct filesystem *fs, struct request *request, const char *name, const char *target)
{
	int error = check_new_entry(fs, request->inode, name, S_IFLNK);
	if (error != 0)
		return error;
	if (BLOCKING_CALL(fs, symlinkat(target, request->inode->descriptor, name)) < 0)
		return errno;
	return respond_with_new_entry(fs, request, name);
}

static int check_link(struct filesystem *fs, const struct inode *inode, const struct inode *directory,
                      const char *name)
{
	char from[PATH_MAX], to[PATH_BYTES];
	struct statx status;
	/* A file from O_TMPFILE has no name yet, but its path shows the directory in which it was created. */
	if (!(inode_path(inode, from) || inode->origin.is_remote) || !entry_path(directory, name, to))
		return ENOENT;
	int error = stat_file(inode->descriptor, "", &status);
	return error != 0 ? error : check_move(fs, from, &status, to);
}

int do_link(struct filesystem *fs, struct request *request, const char *name, uint64_t nodeid)
{
	struct inode *inode = inode_find(fs->inodes, nodeid);
	int error = check_entry(fs, request->inode, name, true);
	if (error == 0)
		error = inode == NULL ? EXDEV : open_inode(fs, inode);
	if (error == 0)
		error = check_link(fs, inode, request->inode, name);
	if (error != 0)
		return error;
	if (BLOCKING_CALL(fs, linkat(AT_FDCWD, proc_fd_path(inode).text, request->inode->descriptor, name,
	                             AT_SYMLINK_FOLLOW)) < 0)
		return errno;
	adopt_metadata_change(fs, inode);
	return respond_with_new_entry(fs, request, name);
}

/*
 * Opens and returns the inode of a name that is about to be removed or renamed. A remote process may still be
 * using the file, and the inode could not be opened by that name afterward. Returns NULL if the name has no
 * known inode.
 */
static struct inode *open_before_name_change(struct filesystem *fs, struct inode *directory, const char *name)
{
	struct dentry *entry = dentry_find(fs->inodes, directory, name);
	struct inode *inode = entry == NULL ? NULL : entry->inode;
	if (inode != NULL)
		open_inode(fs, inode);
	return inode;
}

/* Returns true if a remote process may still read the file after its last name has been removed. */
static bool is_open_for_reading(const struct inode *inode)
{
	const struct handle *each = inode->handles;
	while (each != NULL && (each->flags & O_ACCMODE) != O_RDWR)
		each = each->next;
	return each != NULL;
}

static void unlink_dentry(struct filesystem *fs, const struct command *command, struct inode *directory,
                          const char *name)
{
	struct dentry *entry = dentry_find(fs->inodes, directory, name);
	struct inode *inode = entry == NULL ? NULL : entry->inode;
	if (entry != NULL)
		dentry_remove(fs->inodes, entry);
	if (inode == NULL)
		return;
	if (!is_still_linked(inode)) {
		inode_unhash(fs->inodes, inode);
		if (!is_open_for_reading(inode))
			record_truncation(fs->server->failed_writes, command, inode, 0);
	}
	reconcile_remote_change(fs, inode, 1);
}

int do_remove(struct filesystem *fs, struct request *request, const char *name)
{
	struct inode *directory = request->inode;
	int error = check_entry(fs, directory, name, true);
	if (error != 0)
		return error;
	error = check_destruction(fs->server->failed_writes, request->command,
	                          open_before_name_change(fs, directory, name));
	if (error != 0)
		return error;
	int flags = request->header->opcode == FUSE_RMDIR ? AT_REMOVEDIR : 0;
	if (BLOCKING_CALL(fs, unlinkat(directory->descriptor, name, flags)) < 0)
		return errno;
	unlink_dentry(fs, request->command, directory, name);
	refresh_and_push_attributes(fs, directory);
	report_name_change(fs, directory, name, NAME_REMOVED_REMOTELY);
	return 0;
}

/*
 * Points the dentry for the new name at the moved inode, after a rename. `inode` is NULL if a local process
 * replaced the source file just before the rename. The remote kernel then associates the new name with the
 * wrong inode, so this function invalidates that name instead.
 */
static void move_dentry(struct filesystem *fs, struct inode *directory, const char *name, struct inode *inode)
{
	if (inode == NULL)
		invalidate_dentry(fs, directory, name);
	else
		dentry_set(fs->inodes, directory, name, inode);
}

static int check_rename(struct filesystem *fs, const struct inode *from, const char *name,
                        const struct inode *to, const char *new_name)
{
	char old_path[PATH_BYTES], new_path[PATH_BYTES];
	struct statx status;
	int error = stat_file_with_flags(from->descriptor, name, AT_STATX_DONT_SYNC, &status);
	if (error != 0)
		return error;
	if (!entry_path(from, name, old_path) || !entry_path(to, new_name, new_path))
		return ENOENT;
	return check_move(fs, old_path, &status, new_path);
}

/*
 * Checks that a rename destroys no data because of a failed write (failed-writes.c). `inode` is the file to move,
 * or NULL if it is unknown. Returns 0 or an errno value.
 */
static int check_replacement(struct filesystem *fs, const struct request *request, const struct inode *inode,
                             struct inode *directory, const char *name)
{
	struct statx status;
	int error = inode == NULL ? 0 : find_failed_write(fs->server->failed_writes, inode);
	if ((error == 0 && request->command->lost_write_count == 0) ||
	    stat_file(directory->descriptor, name, &status) == ENOENT)
		return 0;
	return error != 0 ? error
	                  : check_destruction(fs->server->failed_writes, request->command,
	                                      open_before_name_change(fs, directory, name));
}

int do_rename(struct filesystem *fs, struct request *request, const char *name, const struct rename_args *in)
{
	unsigned flags = in->flags;
	struct inode *from = request->inode;
	struct inode *to = inode_find(fs->inodes, in->new_directory);
	const char *new_name = in->new_name;
	int error = check_entry(fs, from, name, true);
	if (error != 0)
		return error;
	if (to == NULL)
		return EXDEV;
	error = check_entry(fs, to, new_name, true);
	if (error == 0)
		error = check_rename(fs, from, name, to, new_name);
	bool is_exchange = (flags & RENAME_EXCHANGE) != 0;
	if (error == 0 && is_exchange)
		error = check_rename(fs, to, new_name, from, name);
	if (error != 0)
		return error;
	struct inode *inode = open_before_name_change(fs, from, name);
	struct inode *destination_inode = open_before_name_change(fs, to, new_name);
	if (!(flags & RENAME_NOREPLACE))
		error = check_replacement(fs, request, inode, to, new_name);
	if (error == 0 && is_exchange)
		error = check_replacement(fs, request, destination_inode, from, name);
	if (error != 0)
		return error;
	if (BLOCKING_CALL(fs, renameat2(from->descriptor, name, to->descriptor, new_name, flags)) < 0)
		return errno;
	/* Renaming one hard link onto another link to the same file changes nothing. */
	if (inode != destination_inode || inode == NULL) {
		if (inode != NULL) {
			record_vacated_name(fs, request, inode, name);
			keep_replaced_group(fs, request, inode, to, new_name, destination_inode);
		}
		if (!is_exchange)
			unlink_dentry(fs, request->command, to, new_name);
		struct dentry *entry = dentry_find(fs->inodes, from, name);
		if (entry != NULL)
			dentry_remove(fs->inodes, entry);
		move_dentry(fs, to, new_name, inode);
		if (is_exchange)
			move_dentry(fs, from, name, destination_inode);
		if (inode != NULL)
			reconcile_remote_change(fs, inode, 0);
	}
	/* The source remains if both names are links to one file. */
	bool has_source = is_exchange || inode == destination_inode || inode == NULL;
	report_name_change(fs, from, name, has_source ? NAME_CREATED_REMOTELY : NAME_REMOVED_REMOTELY);
	report_name_change(fs, to, new_name, NAME_CREATED_REMOTELY);
	refresh_and_push_attributes(fs, from);
	refresh_and_push_attributes(fs, to);
	return 0;
}
