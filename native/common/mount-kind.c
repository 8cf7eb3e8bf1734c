#include "mount-kind.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "diagnostic.h"
#include "statx.h"

enum { LINE_BYTES = 4096 };

static const char mount_table[] = "/proc/self/mountinfo";

/*
 * Compares names, not the numbers of statfs(2): that asks an NFS server, and returns one number for
 * all of FUSE. `fuse.` covers all FUSE file systems. Most are networks, and the others lose little
 * by it.
 */
static bool is_network_type(const char *type)
{
	static const char *const types[] = {
		"cifs",   "smb3",     "smbfs",    "ceph",      "lustre", "gpfs",  "afs",
		"coda",   "9p",       "beegfs",   "pvfs2",     "gfs2",   "ocfs2", "panfs",
		"wekafs", "orangefs", "virtiofs", "glusterfs", "fuse",
	};
	for (size_t i = 0; i < sizeof types / sizeof types[0]; i += 1)
		if (strcmp(type, types[i]) == 0)
			return true;
	return strncmp(type, "fuse.", 5) == 0;
}

static enum mount_kind kind_of_type(const char *type)
{
	if (strcmp(type, "nfs") == 0 || strcmp(type, "nfs4") == 0)
		return MOUNT_NFS;
	if (strcmp(type, "fuse.dsh") == 0)
		return MOUNT_TRAVELLING;
	return is_network_type(type) ? MOUNT_NETWORK : MOUNT_LOCAL;
}

enum mount_kind mount_kind_in(const char *line)
{
	char type[64];
	const char *end = strstr(line, " - ");
	return end != NULL && sscanf(end, " - %63s", type) == 1 ? kind_of_type(type) : MOUNT_LOCAL;
}

static bool is_of_device(const char *line, dev_t device)
{
	unsigned device_major, device_minor;
	return sscanf(line, "%*u %*u %u:%u", &device_major, &device_minor) == 2 &&
	       makedev(device_major, device_minor) == device;
}

enum mount_kind mount_kind(dev_t device)
{
	char line[LINE_BYTES];
	enum mount_kind kind = MOUNT_LOCAL;
	/*
	 * A file system on a local block device has a major number, and needs no look at the mount
	 * table.
	 */
	if (major(device) != 0)
		return MOUNT_LOCAL;
	FILE *mounts = fopen(mount_table, "re");
	if (mounts == NULL && errno == ENOENT)
		return MOUNT_LOCAL;
	if (mounts == NULL) {
		/* Files on NFS would be taken for local ones and not be checked. */
		complain("cannot read %s: %s", mount_table, strerror(errno));
		_Exit(EXIT_NOT_STARTED);
	}
	while (kind == MOUNT_LOCAL && fgets(line, sizeof line, mounts) != NULL)
		kind = is_of_device(line, device) ? mount_kind_in(line) : MOUNT_LOCAL;
	fclose(mounts);
	return kind;
}

enum mount_kind mount_kind_of(const char *path)
{
	struct statx status;
	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &status) < 0)
		return MOUNT_LOCAL;
	return mount_kind(makedev(status.stx_dev_major, status.stx_dev_minor));
}
