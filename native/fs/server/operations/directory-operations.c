/* Handles READLINK and the requests that create, link, rename and remove directory entries. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/runtime/bound-sockets.h"
#include "request.h"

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

static int check_link(struct filesystem *fs, const struct inode *inode, const char *from, const char *to)
{
	struct statx status;
	int error = stat_file(inode->descriptor, "", &status);
	return error != 0 ? error : check_move(fs, from, &status, to);
}

/* Creates a hard link. Returns 0, or -1 with errno set. */
static int make_link(struct filesystem *fs, const struct request *request, const char *name)
{
	char from[PATH_MAX], to[PATH_BYTES];
	const struct fuse_link_in *in = request->in;
	struct inode *inode = inode_find(&fs->inodes, in->oldnodeid);
	errno = inode == NULL ? EXDEV : open_inode(fs, inode);
	/* A file from O_TMPFILE has no name yet, but its path shows the directory in which it was created. */
	if (errno == 0)
		errno = (inode_path(inode, from) || inode->is_created_remotely) &&
		                        entry_path(request->inode, name, to)
		                ? check_link(fs, inode, from, to)
		                : ENOENT;
	if (errno != 0)
		return -1;
	if (BLOCKING_CALL(fs, linkat(AT_FDCWD, proc_fd_path(inode).text, request->inode->descriptor, name,
	                             AT_SYMLINK_FOLLOW)) < 0)
		return -1;
	adopt_metadata_change(fs, inode);
	return 0;
}

static int make_node(struct filesystem *fs, const struct request *request, const char *name)
{
	const struct fuse_mknod_in *in = request->in;
	int directory = request->inode->descriptor;
	mode_t mode = apply_umask(request->inode, in->mode, in->umask);
	if (S_ISSOCK(mode))
		return BLOCKING_CALL(fs, make_socket_file(directory, name, mode, request->command->id));
	/* A remote node must never reach the local node's devices, even if the caller is the root user. */
	errno = EPERM;
	return S_ISCHR(mode) || S_ISBLK(mode) ? -1 : BLOCKING_CALL(fs, mknodat(directory, name, mode, 0));
}

/* Performs MKNOD, MKDIR, SYMLINK or LINK. Returns 0, or -1 with errno set. */
static int create_entry(struct filesystem *fs, const struct request *request, const char *name)
{
	int directory = request->inode->descriptor;
	const struct fuse_mkdir_in *new_directory = request->in;
	const char *target = (const char *)request->payload;
	switch (request->header->opcode) {
	case FUSE_MKNOD:
		return make_node(fs, request, name);
	case FUSE_MKDIR:
		return BLOCKING_CALL(fs, mkdirat(directory, name,
		                                 apply_umask(request->inode, new_directory->mode & 07777,
		                                             new_directory->umask)));
	case FUSE_SYMLINK:
		errno = EINVAL;
		return memchr(target, '\0', request->payload_length) == NULL
		               ? -1
		               : BLOCKING_CALL(fs, symlinkat(target, directory, name));
	default:
		return make_link(fs, request, name);
	}
}

/* Reads the name of a new entry, and checks that the export policy permits the entry. */
static int check_new_entry(struct filesystem *fs, struct request *request, const char **name)
{
	uint32_t opcode = request->header->opcode;
	mode_t mode = opcode == FUSE_MKNOD     ? ((const struct fuse_mknod_in *)request->in)->mode
	              : opcode == FUSE_SYMLINK ? S_IFLNK
	                                       : 0;
	int error = read_and_check_name(fs, request, request->inode, true, name);
	/* ssh continues without its control socket in ~/.ssh only after this error. */
	if (error == EACCES && S_ISSOCK(mode))
		return EINVAL;
	return error != 0 ? error : check_creation(fs, request->inode, *name, mode);
}

/* Sends a new directory's listing, so that the lookups that precede the creation of its files cost nothing. */
static void list_new_directory(struct filesystem *fs, struct inode *directory, struct fuse_entry_out *out)
{
	/* Listing reads the status again. The response follows any invalidation from that, so it must not be older. */
	if (send_listing(fs, directory, LISTING_NAMES_MAX))
		to_fuse_attributes(fs, directory, &directory->cached_attributes, &out->attr);
}

int do_make_entry(struct filesystem *fs, struct request *request)
{
	const char *name;
	int error = check_new_entry(fs, request, &name);
	if (error != 0)
		return error;
	if (create_entry(fs, request, name) < 0)
		return errno;
	if (request->header->opcode != FUSE_LINK)
		chown_to_creator(fs, request, request->inode->descriptor, name);
	struct fuse_entry_out *out = init_response(request, sizeof *out);
	error = lookup_entry(fs, request->inode, name, out);
	report_name_change(fs, request->inode, name, NAME_CREATED_REMOTELY);
	struct inode *created = error == 0 ? inode_find(&fs->inodes, out->nodeid) : NULL;
	if (created != NULL) {
		/*
		 * Do not let the kernel cache the attributes of a new hard link. The kernel may have written to
		 * the file since it sent this request, and these older attributes would replace its newer ones.
		 */
		if (created->nlookup > 1)
			out->attr_valid = 0;
		if (request->header->opcode != FUSE_LINK)
			created->is_created_remotely = true;
		else
			push_attributes(fs, created);
		record_remote_change(fs, created);
		refresh_and_push_attributes(fs, request->inode);
		if (request->header->opcode == FUSE_MKDIR && request->inode->is_in_directory_cache)
			list_new_directory(fs, created, out);
	}
	return error;
}

/*
 * Opens and returns the inode of a name that is about to be removed or renamed. A remote process may still be
 * using the file, and the inode could not be opened by that name afterward. Returns NULL if the name has no
 * known inode.
 */
static struct inode *open_before_name_change(struct filesystem *fs, struct inode *directory, const char *name)
{
	struct dentry *entry = dentry_find(&fs->inodes, directory, name);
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
	struct dentry *entry = dentry_find(&fs->inodes, directory, name);
	struct inode *inode = entry == NULL ? NULL : entry->inode;
	if (entry != NULL)
		dentry_remove(&fs->inodes, entry);
	if (inode == NULL)
		return;
	if (!is_still_linked(inode)) {
		inode_unhash(&fs->inodes, inode);
		if (!is_open_for_reading(inode))
			record_truncation(fs->server, command, inode, 0);
	}
	reconcile_remote_change(fs, inode, 1);
}

int do_remove(struct filesystem *fs, struct request *request)
{
	struct inode *directory = request->inode;
	const char *name;
	int error = read_and_check_name(fs, request, directory, true, &name);
	if (error != 0)
		return error;
	error = check_destruction(fs->server, request->command, open_before_name_change(fs, directory, name));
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
 * After a rename, points the dentry for the new name at the moved inode. `inode` is NULL if a local process
 * replaced the source file just before the rename. The remote kernel then associates the new name with the
 * wrong inode, so this function invalidates that name instead.
 */
static void move_dentry(struct filesystem *fs, struct inode *directory, const char *name, struct inode *inode)
{
	if (inode == NULL)
		invalidate_dentry(fs, directory, name);
	else
		dentry_set(&fs->inodes, directory, name, inode);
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
	int error = inode == NULL ? 0 : find_failed_write(fs->server, inode);
	if ((error == 0 && request->command->lost_write_count == 0) ||
	    stat_file(directory->descriptor, name, &status) == ENOENT)
		return 0;
	return error != 0 ? error
	                  : check_destruction(fs->server, request->command,
	                                      open_before_name_change(fs, directory, name));
}

int do_rename(struct filesystem *fs, struct request *request)
{
	/* FUSE_RENAME has only the first field of this structure. */
	const struct fuse_rename2_in *in = request->in;
	unsigned flags = request->header->opcode == FUSE_RENAME2 ? in->flags : 0;
	struct inode *from = request->inode;
	struct inode *to = inode_find(&fs->inodes, in->newdir);
	const char *name, *new_name;
	int error = read_and_check_name(fs, request, from, true, &name);
	if (error != 0)
		return error;
	if (to == NULL)
		return EXDEV;
	error = read_and_check_name(fs, request, to, true, &new_name);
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
		struct dentry *entry = dentry_find(&fs->inodes, from, name);
		if (entry != NULL)
			dentry_remove(&fs->inodes, entry);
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
