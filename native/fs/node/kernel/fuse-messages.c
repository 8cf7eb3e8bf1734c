/* Decodes the parts of <linux/fuse.h> that several layers depend on. */
#include "fuse-messages.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "wire/wire.h"

bool is_system_mount(const struct fuse_in_header *header)
{
	return (header->unique & SYSTEM_MOUNT_BIT) != 0;
}

bool is_made_by_kernel(const struct fuse_in_header *header)
{
	const struct fuse_write_in *in = (const void *)(header + 1);
	return header->opcode == FUSE_RELEASE || header->opcode == FUSE_RELEASEDIR ||
	       (header->opcode == FUSE_WRITE && in->write_flags & FUSE_WRITE_CACHE);
}

bool changes_content(const struct fuse_in_header *header)
{
	const void *in = header + 1;
	return header->opcode == FUSE_WRITE || header->opcode == FUSE_FALLOCATE ||
	       (header->opcode == FUSE_OPEN && ((const struct fuse_open_in *)in)->flags & O_TRUNC) ||
	       (header->opcode == FUSE_SETATTR && ((const struct fuse_setattr_in *)in)->valid & FATTR_SIZE);
}

bool is_change(const struct fuse_in_header *request)
{
	uint32_t opcode = request->opcode;
	return changes_content(request) || opcode == FUSE_SETATTR || opcode == FUSE_SETXATTR ||
	       opcode == FUSE_REMOVEXATTR || find_changed_name(request) != NULL;
}

const char *find_changed_name(const struct fuse_in_header *request)
{
	const char *body = (const char *)(request + 1);
	switch (request->opcode) {
	case FUSE_UNLINK:
	case FUSE_RMDIR:
	case FUSE_SYMLINK:
		return body;
	case FUSE_CREATE:
		return body + sizeof(struct fuse_create_in);
	case FUSE_MKNOD:
		return body + sizeof(struct fuse_mknod_in);
	case FUSE_MKDIR:
		return body + sizeof(struct fuse_mkdir_in);
	case FUSE_LINK:
		return body + sizeof(struct fuse_link_in);
	case FUSE_RENAME:
		return body + sizeof(struct fuse_rename_in);
	case FUSE_RENAME2:
		return body + sizeof(struct fuse_rename2_in);
	default:
		return NULL;
	}
}

bool returns_entry(uint32_t opcode)
{
	return opcode == FUSE_LOOKUP || opcode == FUSE_CREATE || opcode == OPCODE_TMPFILE ||
	       opcode == FUSE_MKNOD || opcode == FUSE_MKDIR || opcode == FUSE_SYMLINK || opcode == FUSE_LINK;
}

bool is_mount_point(const struct fuse_entry_out *entry)
{
	return entry->nodeid != 0 && S_ISDIR(entry->attr.mode) && entry->attr.rdev == MOUNT_ROOT_RDEV;
}

struct fuse_direntplus *next_dirent(const void *body, size_t length, const struct fuse_direntplus *previous)
{
	const uint8_t *at =
		previous == NULL ? body : (const uint8_t *)previous + FUSE_DIRENTPLUS_SIZE(previous);
	size_t rest = length - (size_t)(at - (const uint8_t *)body);
	struct fuse_direntplus *entry = (void *)at;
	return rest >= sizeof *entry && rest >= FUSE_DIRENTPLUS_SIZE(entry) ? entry : NULL;
}
