/*
 * Serves "foreign" inodes: those that a process reaches through the connection of another filesystem, because
 * their own is not mounted there. That happens in a private mount
 * namespace that a command has created, and beyond CONNECTIONS_MAX.
 *
 * The kernel may then have two inodes for one file. To keep them coherent, a writable connection caches nothing
 * about a foreign inode, and a change through it invalidates the inode on the filesystem's own connection.
 */
#include "foreign-inodes.h"

#include <string.h>

#include "fuse-messages.h"
#include "invalidations.h"
#include "wire/wire.h"

bool is_foreign(const struct connection *connection, const struct fuse_in_header *request)
{
	return request->nodeid != 0 && request->opcode != FUSE_FORGET &&
	       request->nodeid >> FILESYSTEM_SHIFT != connection->filesystem;
}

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

static void invalidate_dentry(struct task_queue *notifier, uint64_t directory, const char *name)
{
	struct dentry_invalidation message = make_dentry_invalidation(directory, name);
	queue_notification(notifier, &message.header);
	queue_inode_invalidation(notifier, directory);
}

struct task_queue *invalidate_change(const struct connections *connections,
                                     const struct fuse_in_header *request)
{
	struct connection *owner = find_connection(connections, request->nodeid >> FILESYSTEM_SHIFT, 0);
	const char *name = find_changed_name(request);
	uint32_t opcode = request->opcode;
	if (owner == NULL || !is_change(request))
		return NULL;
	struct task_queue *notifier = &owner->dentry_notifier;
	if (name == NULL)
		queue_inode_invalidation(notifier, request->nodeid);
	else
		invalidate_dentry(notifier, request->nodeid, name);
	if (opcode == FUSE_RENAME || opcode == FUSE_RENAME2)
		invalidate_dentry(notifier, ((const struct fuse_rename_in *)(request + 1))->newdir,
		                  name + strlen(name) + 1);
	if (opcode == FUSE_LINK)
		queue_inode_invalidation(notifier, ((const struct fuse_link_in *)(request + 1))->oldnodeid);
	return notifier;
}
