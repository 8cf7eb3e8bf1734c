/*
 * Serves "foreign" inodes: those that a process reaches through the connection of another filesystem, because
 * their own is not mounted there. That happens in a private mount
 * namespace that a command has created, and beyond CONNECTIONS_MAX.
 *
 * The kernel may then have two inodes for one file. To keep them coherent, a writable connection caches nothing
 * about a foreign inode, and a change through it invalidates the inode on the filesystem's own connection.
 */
#include <string.h>

#include "node/session/mount.h"

/* Keeps the files of different filesystems distinct, although they share a device number here. */
static uint64_t make_distinct(uint64_t inode_number, uint64_t nodeid)
{
	return inode_number ^ (nodeid >> FILESYSTEM_SHIFT << 48);
}

static void adapt_entry(const struct connection *connection, struct fuse_entry_out *entry)
{
	if (entry->nodeid >> FILESYSTEM_SHIFT != connection->filesystem)
		entry->attr.ino = make_distinct(entry->attr.ino, entry->nodeid);
	if (connection->system_bit == 0)
		entry->entry_valid = entry->attr_valid = 0;
}

static void adapt_attributes(const struct connection *connection, uint64_t nodeid, struct fuse_attr_out *out)
{
	out->attr.ino = make_distinct(out->attr.ino, nodeid);
	if (connection->system_bit == 0)
		out->attr_valid = 0;
}

static void disable_page_cache(struct fuse_open_out *opened)
{
	opened->open_flags = (opened->open_flags & ~(uint32_t)FOPEN_KEEP_CACHE) | FOPEN_DIRECT_IO;
}

void adapt_foreign_response(const struct connection *connection, const struct fuse_in_header *request,
                            uint8_t *body, size_t length)
{
	const size_t entry_length = sizeof(struct fuse_entry_out), open_length = sizeof(struct fuse_open_out);
	uint32_t opcode = request->opcode;
	if (returns_entry(opcode) && length >= entry_length) {
		adapt_entry(connection, (void *)body);
		if (length >= entry_length + open_length)
			disable_page_cache((void *)(body + entry_length));
	} else if ((opcode == FUSE_GETATTR || opcode == FUSE_SETATTR) &&
	           length >= sizeof(struct fuse_attr_out)) {
		adapt_attributes(connection, request->nodeid, (void *)body);
	} else if (opcode == FUSE_READDIRPLUS) {
		for (struct fuse_direntplus *each = NULL; (each = next_dirent(body, length, each)) != NULL;) {
			adapt_entry(connection, &each->entry_out);
			each->dirent.ino = make_distinct(each->dirent.ino, request->nodeid);
		}
	} else if (opcode == FUSE_OPEN && length >= open_length) {
		disable_page_cache((void *)body);
	} else if (opcode == FUSE_OPENDIR && length >= open_length) {
		((struct fuse_open_out *)(void *)body)->open_flags = 0;
	}
}

void queue_inode_invalidation(struct notifier *notifier, uint64_t nodeid)
{
	struct {
		struct fuse_out_header header;
		struct fuse_notify_inval_inode_out body;
	} message = {{sizeof message, FUSE_NOTIFY_INVAL_INODE, 0}, {.ino = nodeid}};
	notifier_add(notifier, NOTIFICATION_FOR_KERNEL, &message, sizeof message);
}

struct dentry_invalidation make_dentry_invalidation(uint64_t directory, const char *name)
{
	struct dentry_invalidation message = {.header.error = FUSE_NOTIFY_INVAL_ENTRY,
	                                      .body.parent = directory};
	message.body.namelen = (uint32_t)strnlen(name, NAME_MAX);
	memcpy(message.name, name, message.body.namelen);
	message.header.len =
		(uint32_t)(sizeof message.header + sizeof message.body) + message.body.namelen + 1;
	return message;
}

static void invalidate_dentry(struct notifier *notifier, uint64_t directory, const char *name)
{
	struct dentry_invalidation message = make_dentry_invalidation(directory, name);
	notifier_add(notifier, NOTIFICATION_FOR_KERNEL, &message, message.header.len);
	queue_inode_invalidation(notifier, directory);
}

/* Returns the name that a request adds to its directory or removes from it, or NULL. */
static const char *find_changed_name(const struct fuse_in_header *request)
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

bool is_change(const struct fuse_in_header *request)
{
	uint32_t opcode = request->opcode;
	return changes_content(request) || opcode == FUSE_SETATTR || opcode == FUSE_SETXATTR ||
	       opcode == FUSE_REMOVEXATTR || find_changed_name(request) != NULL;
}

bool defer_until_invalidated(const struct remote_fs *fs, const struct fuse_in_header *request,
                             const struct fuse_out_header *response)
{
	struct connection *owner = find_connection(fs, request->nodeid >> FILESYSTEM_SHIFT, 0);
	const char *name = find_changed_name(request);
	uint32_t opcode = request->opcode;
	if (owner == NULL || !is_change(request))
		return false;
	struct notifier *notifier = &owner->dentry_notifier;
	if (name == NULL)
		queue_inode_invalidation(notifier, request->nodeid);
	else
		invalidate_dentry(notifier, request->nodeid, name);
	if (opcode == FUSE_RENAME || opcode == FUSE_RENAME2)
		invalidate_dentry(notifier, ((const struct fuse_rename_in *)(request + 1))->newdir,
		                  name + strlen(name) + 1);
	if (opcode == FUSE_LINK)
		queue_inode_invalidation(notifier, ((const struct fuse_link_in *)(request + 1))->oldnodeid);
	notifier_add(notifier, NOTIFICATION_RESPONSE, response, response->len);
	return true;
}
