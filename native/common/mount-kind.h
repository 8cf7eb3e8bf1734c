/* Classifies a filesystem as local, networked or forwarded. */
#ifndef DSH_MOUNT_KIND_H
#define DSH_MOUNT_KIND_H

#include <stdio.h>
#include <sys/types.h>

/* The kind of a mounted filesystem. */
enum mount_kind {
	MOUNT_LOCAL,
	/* A network filesystem other than NFS, which several nodes may mount. */
	MOUNT_NETWORK,
	/* NFS, on which a file has the same inode number on every node. */
	MOUNT_NFS,
	/* dsh's own remote filesystem, which serves the files of another node. */
	MOUNT_FORWARDED,
};

/*
 * Returns the kind of the filesystem whose st_dev is `device`. This function never contacts the server of a
 * network filesystem, because that server might hang. Exits if the mount table exists but cannot be read.
 */
enum mount_kind mount_kind_of_device(dev_t device);
/* Returns the kind of the filesystem whose st_dev is `device`, according to an open mountinfo file. */
enum mount_kind mount_kind_in_table(FILE *mounts, dev_t device);
/*
 * Returns the kind of the filesystem that contains `path`, as mount_kind_of_device does, or MOUNT_LOCAL if
 * statx(2) fails.
 */
enum mount_kind mount_kind_of_path(const char *path);

/*
 * Returns the kind of the filesystem in a line of /proc/self/mountinfo, which has the format `ID PARENT
 * MAJOR:MINOR ROOT POINT OPTIONS [FIELD...] - TYPE ...`. See proc(5).
 */
enum mount_kind mount_kind_of_entry(const char *line);

#endif
