/* The attributes of the caller's files as the node's kernel gets them. */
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

/* What the caller may do with a file of another user, as the lowest three bits of a mode. */
static uint16_t rights_of_caller(const struct statx *status)
{
	if (getuid() == 0)
		return S_ISDIR(status->stx_mode) || (status->stx_mode & 0111) ? 7 : 6;
	return (is_in_group(status->stx_gid) ? status->stx_mode >> 3 : status->stx_mode) & 7;
}

/*
 * If the caller is not root there, the kernel knows no other user or group, and refuses to write a file that
 * belongs to one. So what the caller may write belongs to the caller there. This side decides in the end.
 *
 * System directories are for reading only. What the caller may read there belongs to the caller, too: ssh and zsh want
 * no settings that belong to nobody.
 */
static void put_owner(const struct server *server, const struct statx *status, struct fuse_attr *attributes)
{
	attributes->mode = status->stx_mode;
	attributes->uid = status->stx_uid;
	attributes->gid = status->stx_gid;
	if (server->knows_everybody)
		return;
	uint16_t rights = rights_of_caller(status);
	bool is_as_owner = (status->stx_mode >> 6 & 5 & ~rights) == 0;
	bool is_own = status->stx_uid == getuid() || (server->is_of_system && is_as_owner);
	/* The mode of a link says nothing. */
	if (!is_own && (S_ISLNK(status->stx_mode) || !(rights & 2)))
		return;
	attributes->uid = getuid();
	attributes->gid = getgid();
	if (!is_own)
		attributes->mode = (uint16_t)((status->stx_mode & ~0700) | rights << 6);
}

void put_attributes(const struct server *server, const struct statx *status, struct fuse_attr *attributes)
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
	put_owner(server, status, attributes);
}

void give_to_maker(const struct request *request, int descriptor, const char *name)
{
	uid_t user = request->head->uid;
	/* It has the group of such a directory. */
	gid_t group = request->file->cached.stx_mode & S_ISGID ? (gid_t)-1 : request->head->gid;
	if (getuid() == 0 && (user != 0 || request->head->gid != 0) &&
	    fchownat(descriptor, name, user, group, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW) < 0) {
		/* The file system has no owners, or squashes root. The file exists regardless. */
	}
}
