/*
 * Writes responses and notifications to /dev/fuse. There are two FUSE connections: one for the read-write
 * `caller` mount, and one for the read-only `system` mount (see mount.h).
 */
#include <sys/uio.h>

#include "mount.h"

bool is_system_mount(const struct fuse_in_header *header)
{
	return (header->unique & SYSTEM_MOUNT_BIT) != 0;
}

static void write_message(int device, struct fuse_out_header header, const void *body, size_t length)
{
	header.unique &= ~SYSTEM_MOUNT_BIT;
	struct iovec parts[] = {{&header, sizeof header}, {(void *)body, length}};
	if (writev(device, parts, 2) < 0) {
		/*
		 * The requesting process was killed, or the notification names an inode that the kernel has
		 * evicted.
		 */
	}
}

static void route_message(const struct fuse_devices *devices, const struct fuse_out_header *header,
                          const void *body, size_t length)
{
	bool is_notification = header->unique == 0;
	if (is_notification || (header->unique & SYSTEM_MOUNT_BIT) == 0)
		write_message(devices->caller, *header, body, length);
	if (is_notification || (header->unique & SYSTEM_MOUNT_BIT) != 0)
		write_message(devices->system, *header, body, length);
}

void kernel_send(const struct fuse_devices *devices, const void *bytes, size_t length)
{
	const struct fuse_out_header *header = bytes;
	if (length >= sizeof *header)
		route_message(devices, header, header + 1, length - sizeof *header);
}

void kernel_respond(const struct remote_fs *fs, const struct fuse_in_header *request, int error,
                    const void *body, size_t length)
{
	struct fuse_out_header header = {(uint32_t)(sizeof header + length), -error, request->unique};
	route_message(&fs->devices, &header, body, length);
}
