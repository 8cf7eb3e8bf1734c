/* Writes to the node's kernel, which has two mounts. */
#include <sys/uio.h>

#include "mount.h"

bool is_of_system(const struct fuse_in_header *head)
{
	return (head->unique & OF_SYSTEM) != 0;
}

static void write_parts(int kernel, struct fuse_out_header head, const void *body, size_t length)
{
	head.unique &= ~OF_SYSTEM;
	struct iovec parts[] = {{&head, sizeof head}, {(void *)body, length}};
	if (writev(kernel, parts, 2) < 0) {
		/* The process that asked has been killed, or the kernel does not know the file of a notification. */
	}
}

static void give(const struct devices *devices, const struct fuse_out_header *head, const void *body,
                 size_t length)
{
	bool is_notification = head->unique == 0;
	if (is_notification || (head->unique & OF_SYSTEM) == 0)
		write_parts(devices->caller, *head, body, length);
	if (is_notification || (head->unique & OF_SYSTEM) != 0)
		write_parts(devices->system, *head, body, length);
}

void give_kernel(const struct devices *devices, const void *bytes, size_t length)
{
	const struct fuse_out_header *head = bytes;
	if (length >= sizeof *head)
		give(devices, head, head + 1, length - sizeof *head);
}

void answer_kernel(const struct node *node, const struct fuse_in_header *request, int error, const void *body,
                   size_t length)
{
	struct fuse_out_header head = {(uint32_t)(sizeof head + length), -error, request->unique};
	give(&node->devices, &head, body, length);
}
