/* The kind of a file system, by its device number from stat(2). */
#ifndef DSH_NETWORK_MOUNT_H
#define DSH_NETWORK_MOUNT_H

#include <sys/types.h>

enum mount_kind {
	MOUNT_LOCAL,
	/* Several machines may use it. */
	MOUNT_NETWORK,
	/* The same, and a file has one inode number on all of them. */
	MOUNT_NFS,
	/* Files of another machine, which dsh itself shows here. */
	MOUNT_TRAVELLING,
};

/* This does not ask the file server, which might hang. */
enum mount_kind mount_kind(dev_t device);
/* The same for the file system of a path. */
enum mount_kind mount_kind_of(const char *path);

/* The same by a line of the mount table: `ID PARENT MAJOR:MINOR ROOT POINT OPTIONS [FIELD...] - TYPE ...` (proc(5)). */
enum mount_kind mount_kind_in(const char *line);

#endif
