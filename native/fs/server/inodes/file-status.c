/* Reads, compares and classifies the status of files. */
#include "file-status.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/sysmacros.h>

int stat_file(int directory, const char *name, struct statx *status)
{
	return stat_file_with_flags(directory, name, 0, status);
}

int stat_file_with_flags(int directory, const char *name, int flags, struct statx *status)
{
	flags |= AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | (name[0] == '\0' ? AT_EMPTY_PATH : 0);
	return statx(directory, name, flags, STATX_BASIC_STATS | STATX_BTIME | STATX_MNT_ID, status) < 0
	               ? errno
	               : 0;
}

dev_t device_of(const struct statx *status)
{
	return makedev(status->stx_dev_major, status->stx_dev_minor);
}

/*
 * Compares the identities of two files. The birth time is compared because a filesystem may reuse the inode number of
 * a deleted file. The mount ID is compared so that a directory that is mounted twice counts as two inodes: the remote
 * kernel requires each directory to have a single path.
 */
bool is_same_file(const struct statx *one, const struct statx *other)
{
	return one->stx_ino == other->stx_ino && one->stx_dev_major == other->stx_dev_major &&
	       one->stx_dev_minor == other->stx_dev_minor && mount_id_of(one) == mount_id_of(other) &&
	       ((one->stx_mode ^ other->stx_mode) & S_IFMT) == 0 &&
	       one->stx_btime.tv_sec == other->stx_btime.tv_sec &&
	       one->stx_btime.tv_nsec == other->stx_btime.tv_nsec;
}

bool is_same_time(const struct statx_timestamp *one, const struct statx_timestamp *other)
{
	return one->tv_sec == other->tv_sec && one->tv_nsec == other->tv_nsec;
}

bool is_owner_only(mode_t mode)
{
	return (mode & (S_ISDIR(mode) ? S_IXGRP | S_IXOTH : S_IRGRP | S_IROTH)) == 0;
}

bool has_setid_bits(const struct statx *status)
{
	return get_setid_bits(status) != 0;
}

mode_t get_setid_bits(const struct statx *status)
{
	/* Without execute permission for the group, the setgid bit grants nothing. */
	mode_t bits = status->stx_mode & S_IXGRP ? S_ISUID | S_ISGID : S_ISUID;
	return S_ISREG(status->stx_mode) ? status->stx_mode & bits : 0;
}
