/*
 * Translates file ownership and attributes between the local node and the remote node's user namespace. The
 * "local user" is the user who invoked dsh, and as whom the file server runs.
 */
#include <fcntl.h>
#include <unistd.h>

#include "request.h"

static bool is_in_group(uint32_t group)
{
	static gid_t groups[1024];
	static int count = -1;
	if (count < 0)
		count = getgroups(sizeof groups / sizeof groups[0], groups);
	for (int i = 0; i < count; i += 1)
		if (groups[i] == group)
			return true;
	return group == getgid();
}

/* Returns the local user's permissions on another user's file, as rwx bits. */
static uint16_t local_user_permissions(const struct statx *status)
{
	if (getuid() == 0)
		return S_ISDIR(status->stx_mode) || (status->stx_mode & 0111) ? 7 : 6;
	return (is_in_group(status->stx_gid) ? status->stx_mode >> 3 : status->stx_mode) & 7;
}

/*
 * Sets the owner and mode that the remote kernel sees. If the user namespace maps only the local user, the
 * kernel refuses to write to a file with any other owner or group. So every file that the local user may write
 * is reported as belonging to that user. The file server still makes the final permission check.
 *
 * System directories such as /usr are forwarded through a separate, read-only mount. On that mount, files that
 * the local user may read are also reported as belonging to that user. Their real owner is not mapped and would
 * appear as `nobody`, and ssh and zsh reject configuration files that `nobody` owns.
 */
static void map_owner(const struct filesystem *fs, const struct statx *status, struct fuse_attr *attributes)
{
	attributes->mode = status->stx_mode;
	attributes->uid = status->stx_uid;
	attributes->gid = status->stx_gid;
	if (fs->server->maps_all_ids)
		return;
	uint16_t permissions = local_user_permissions(status);
	/* True if the local user has each read and execute permission that the owner has. */
	bool has_owner_access = (status->stx_mode >> 6 & 5 & ~permissions) == 0;
	bool is_treated_as_owner = status->stx_uid == getuid() || (fs->is_system_mount && has_owner_access);
	/* The mode of a symlink is meaningless. */
	if (!is_treated_as_owner && (S_ISLNK(status->stx_mode) || !(permissions & 2)))
		return;
	attributes->uid = getuid();
	attributes->gid = getgid();
	if (!is_treated_as_owner)
		attributes->mode = (uint16_t)((status->stx_mode & ~0700) | permissions << 6);
}

void to_fuse_attributes(const struct filesystem *fs, const struct statx *status, struct fuse_attr *attributes)
{
	*attributes = (struct fuse_attr){
		.ino = status->stx_ino,
		.size = status->stx_size,
		.blocks = status->stx_blocks,
		.atime = (uint64_t)status->stx_atime.tv_sec,
		.mtime = (uint64_t)status->stx_mtime.tv_sec,
		.ctime = (uint64_t)status->stx_ctime.tv_sec,
		.atimensec = status->stx_atime.tv_nsec,
		.mtimensec = status->stx_mtime.tv_nsec,
		.ctimensec = status->stx_ctime.tv_nsec,
		.nlink = status->stx_nlink,
		.rdev = status->stx_rdev_major << 8 | (status->stx_rdev_minor & 0xff),
		.blksize = status->stx_blksize,
	};
	/* A file that is mounted from another filesystem shares a device with its neighbors on the node. */
	if (status->stx_attributes & STATX_ATTR_MOUNT_ROOT && device_of(status) != fs->device)
		attributes->ino ^= (uint64_t)(status->stx_dev_major * 251 + status->stx_dev_minor) << 40;
	map_owner(fs, status, attributes);
}

void chown_to_creator(const struct request *request, int descriptor, const char *name)
{
	uid_t user = request->header->uid;
	/* In a setgid directory, the file inherits the directory's group. */
	gid_t group = request->inode->cached_attributes.stx_mode & S_ISGID ? (gid_t)-1 : request->header->gid;
	if (getuid() == 0 && (user != 0 || request->header->gid != 0) &&
	    fchownat(descriptor, name, user, group, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW) < 0) {
		/*
		 * Ignore the failure, because the file has been created anyway. The filesystem does not store
		 * owners, or is an NFS export with root_squash.
		 */
	}
}
