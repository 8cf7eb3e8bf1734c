/*
 * The file server's part in early creates (mount/early-creates.h): it says where they are allowed, and limits the
 * damage if one fails after all. The program then holds a file that does not exist, under a name that may be
 * another process's. So its command fails, and can no longer remove, rename or overwrite anything.
 */
#include <errno.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>
#include <sys/xattr.h>

#include "clock.h"
#include "fence.h"
#include "xattr-names.h"

enum {
	/* Failed files have no dentry, so only this keeps a node from exhausting memory with them. */
	INODES_MAX = 2 * 1000 * 1000,
	NAMED_FILES_MAX = 3,
};

/* Returns true for the filesystems that accept any name, mode and time. FAT, for example, does not. */
static bool is_posix_filesystem(const struct inode *directory)
{
	enum { XFS = 0x58465342, ZFS = 0x2fc12fc1 };
	static const uint32_t types[] = {EXT4_SUPER_MAGIC,
	                                 BTRFS_SUPER_MAGIC,
	                                 F2FS_SUPER_MAGIC,
	                                 TMPFS_MAGIC,
	                                 XFS,
	                                 OVERLAYFS_SUPER_MAGIC,
	                                 ZFS};
	struct statfs filesystem;
	if (fstatfs(directory->descriptor, &filesystem) < 0)
		return false;
	for (size_t i = 0; i < sizeof types / sizeof types[0]; i += 1)
		if ((uint32_t)filesystem.f_type == types[i])
			return true;
	return false;
}

void offer_early_creates(struct filesystem *fs, const struct request *request, struct inode *directory)
{
	const struct statx *status = &directory->cached_attributes;
	/* Without a watch, the node would not learn that others use the directory. A default ACL changes the mode. */
	if (!request->command->is_running || directory->watch < 0 || directory->descriptor < 0 ||
	    !is_posix_filesystem(directory) || !may_create_files(fs, directory) ||
	    getxattr(proc_fd_path(directory).text, DEFAULT_ACL_NAME, NULL, 0) > 0)
		return;
	struct own_directory own = {directory->nodeid, request->command->id, UINT32_MAX};
	struct fuse_attr shown;
	if (status->stx_mode & S_ISGID) {
		to_fuse_attributes(fs, directory, status, &shown);
		own.group = shown.gid;
	}
	send_message(fs->server, MESSAGE_OWN_DIRECTORY, &own, sizeof own, NULL, 0);
}

static uint64_t get_early_nodeid(const struct filesystem *fs, const struct request *request)
{
	return make_early_nodeid(fs->number, ((const struct create_in *)request->in)->serial);
}

int add_early_inode(struct filesystem *fs, const struct request *request, const char *name,
                    const struct statx *status, struct fuse_entry_out *out)
{
	uint64_t nodeid = get_early_nodeid(fs, request);
	if (inode_find(&fs->inodes, nodeid) != NULL)
		return EINVAL;
	/* A lookup finds the inode that was added last, even if the file has another. */
	struct inode *inode = inode_add(&fs->inodes, nodeid, status);
	int error = lookup_entry(fs, request->inode, name, out);
	/* The node has told its kernel to cache the name, but a local process may have removed it already. */
	if (error != 0 || out->nodeid != nodeid || out->entry_valid == 0)
		invalidate_dentry(fs, request->inode, name);
	struct inode *other =
		error == 0 && out->nodeid != nodeid ? inode_find(&fs->inodes, out->nodeid) : NULL;
	if (other != NULL)
		forget_inode(fs, other, 1);
	inode->nlookup = 1;
	out->nodeid = nodeid;
	return 0;
}

/* Opens the file that another process has created first. To the journal, that is an OPEN. Returns 0 or an errno value. */
static int open_existing_file(struct filesystem *fs, const struct request *request, const char *name)
{
	struct statx status;
	struct mount *mount = NULL;
	struct fuse_entry_out entry = {0};
	int error = enter_directory(fs, request->inode);
	if (error == 0)
		error = stat_entry(fs, request->inode, name, &status, &mount);
	if (error == 0 && (mount != NULL || !S_ISREG(status.stx_mode)))
		error = EEXIST;
	if (error != 0 || (error = add_early_inode(fs, request, name, &status, &entry)) != 0)
		return error;
	struct fuse_in_header header = *request->header;
	header.opcode = FUSE_OPEN;
	header.nodeid = entry.nodeid;
	struct request open = *request;
	open.header = &header;
	open.inode = inode_find(&fs->inodes, entry.nodeid);
	error = run_unless_fenced(fs, &open, do_open);
	/* The node takes the file to be empty. */
	invalidate_inode(fs, open.inode);
	if (error != 0)
		forget_inode(fs, open.inode, 1);
	refresh_and_push_attributes(fs, request->inode);
	return error;
}

/* A fenced command is expected to lose changes. */
static bool is_fenced(const struct command *command)
{
	return command->fence != FENCE_NONE || has_client_exited(command);
}

static void fail_creator(struct filesystem *fs, const struct request *request, const char *name, int error)
{
	char path[PATH_BYTES];
	struct command *command = request->command;
	if (is_fenced(command) || !command->is_running)
		return;
	command->create_error = error;
	command->lost_write_count += 1;
	if (open_inode(fs, request->inode) != 0 ||
	    (!entry_path(request->inode, name, path) && path[0] == '\0'))
		strcpy(path, name);
	if (++command->failed_create_count <= NAMED_FILES_MAX)
		fail_command(command, "%s could not be created on the local node: %s", path, strerror(error));
	/* The next create may fail for the same reason. */
	fs->last_write_error_ms = now_ms();
	update_write_credit(fs, -1);
}

/* Makes the node forget the name, and leaves an inode behind on which all requests fail. */
static void record_failed_create(struct filesystem *fs, const struct request *request, const char *name,
                                 int error)
{
	uint64_t nodeid = get_early_nodeid(fs, request);
	send_message(fs->server, MESSAGE_WRITE_FAILED, &request->header->unique, sizeof(uint64_t), NULL, 0);
	fail_creator(fs, request, name, error);
	invalidate_dentry(fs, request->inode, name);
	if (inode_find(&fs->inodes, nodeid) != NULL || fs->inodes.by_nodeid.count >= INODES_MAX)
		return;
	struct inode *inode = inode_add(&fs->inodes, nodeid, &(struct statx){.stx_mode = S_IFREG});
	inode_unhash(&fs->inodes, inode);
	inode->nlookup = 1;
	inode->create_error = error;
	inode->is_cached_remotely = true;
	invalidate_inode(fs, inode);
}

static void finish_early_create(struct filesystem *fs, const struct request *request, int error)
{
	const struct create_in *in = request->in;
	const char *name = (const char *)(in + 1);
	size_t length = request->header->len - sizeof *request->header - sizeof *in;
	if (memchr(name, '\0', length < NAME_MAX + 1 ? length : NAME_MAX + 1) == NULL)
		return;
	/* The handler has consumed the name, so it has checked it. */
	if (error == ESTALE && (const char *)request->payload > name && !(in->flags & O_EXCL))
		error = open_existing_file(fs, request, name);
	if (error != 0)
		record_failed_create(fs, request, name, error);
}

void finish_acknowledged_request(struct filesystem *fs, const struct request *request, int error)
{
	if (error <= 0 || request->inode == NULL)
		return;
	if (request->header->opcode == FUSE_CREATE) {
		finish_early_create(fs, request, error);
	} else if (request->header->opcode == FUSE_SETATTR && !is_fenced(request->command)) {
		const struct fuse_setattr_in *in = request->in;
		struct handle *handle = find_handle(fs, request->inode, in->fh);
		if (handle != NULL)
			record_failed_write(fs, handle, WHOLE_FILE, error, false);
	}
}

int check_failed_creates(const struct request *request)
{
	uint32_t opcode = request->header->opcode;
	if (request->inode == NULL || opcode == FUSE_RELEASE)
		return 0;
	/* If the file was reached by its name, ESTALE makes the kernel look that up again. */
	if (request->inode->create_error != 0)
		return opcode == FUSE_OPEN || opcode == FUSE_GETATTR ? ESTALE : request->inode->create_error;
	bool removes_name = opcode == FUSE_UNLINK || opcode == FUSE_RENAME || opcode == FUSE_RENAME2;
	return removes_name && request->command->is_running ? request->command->create_error : 0;
}
