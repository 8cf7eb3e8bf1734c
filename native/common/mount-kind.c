/* Looks up filesystem types in /proc/self/mountinfo. */
#include "mount-kind.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "constants.generated.h"
#include "diagnostic.h"
#include "kernel-abi.h"

enum { LINE_BYTES = 4096 };

static const char mount_table[] = "/proc/self/mountinfo";

/*
 * Returns whether `type` names a network filesystem. Type names are used rather than statfs(2)
 * magic numbers, because statfs contacts the filesystem's server, and returns the same number for all FUSE
 * filesystems.
 *
 * Every FUSE filesystem counts as a network filesystem. Most FUSE filesystems do use the network, and on the
 * others a needless coherence barrier costs little.
 */
static bool is_network_type(const char *type)
{
	for (const char *const *each = network_filesystem_types; *each != NULL; each += 1)
		if (strcmp(type, *each) == 0)
			return true;
	return strncmp(type, "fuse.", 5) == 0;
}

static enum mount_kind kind_of_type(const char *type)
{
	if (strcmp(type, "nfs") == 0 || strcmp(type, "nfs4") == 0)
		return MOUNT_NFS;
	if (strcmp(type, "fuse.dsh") == 0)
		return MOUNT_FORWARDED;
	return is_network_type(type) ? MOUNT_NETWORK : MOUNT_LOCAL;
}

enum mount_kind mount_kind_of_entry(const char *line)
{
	char type[64];
	const char *end = strstr(line, " - ");
	return end != NULL && sscanf(end, " - %63s", type) == 1 ? kind_of_type(type) : MOUNT_LOCAL;
}

static bool is_entry_for_device(const char *line, dev_t device)
{
	unsigned device_major, device_minor;
	return sscanf(line, "%*u %*u %u:%u", &device_major, &device_minor) == 2 &&
	       makedev(device_major, device_minor) == device;
}

enum mount_kind mount_kind_in_table(FILE *mounts, dev_t device)
{
	char line[LINE_BYTES];
	enum mount_kind kind = MOUNT_LOCAL;
	while (kind == MOUNT_LOCAL && fgets(line, sizeof line, mounts) != NULL)
		kind = is_entry_for_device(line, device) ? mount_kind_of_entry(line) : MOUNT_LOCAL;
	return kind;
}

enum mount_kind mount_kind_of_device(dev_t device)
{
	/*
	 * A filesystem on a local block device has a nonzero major number, so the mount table is not needed.
	 */
	if (major(device) != 0)
		return MOUNT_LOCAL;
	FILE *mounts = fopen(mount_table, "re");
	if (mounts == NULL && errno == ENOENT)
		return MOUNT_LOCAL;
	if (mounts == NULL) {
		/* Continuing would treat files on NFS as local, and skip the coherence barrier. */
		print_diagnostic("cannot read %s: %s", mount_table, strerror(errno));
		_Exit(EXIT_NOT_STARTED);
	}
	enum mount_kind kind = mount_kind_in_table(mounts, device);
	fclose(mounts);
	return kind;
}

enum mount_kind mount_kind_of_path(const char *path)
{
	struct statx status;
	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &status) < 0)
		return MOUNT_LOCAL;
	return mount_kind_of_device(makedev(status.stx_dev_major, status.stx_dev_minor));
}
