/*
 * Caches the latest dentries of FIFOs in place of the kernel, so that opening a pipe again takes no round trip. The
 * file server invalidates them like any other.
 */
#include <string.h>
#include <sys/stat.h>

#include "../pipe-protocol.h"
#include "mount.h"

enum { DENTRIES_MAX = 32 };

/* A ring, in which an unused dentry has the directory 0. */
static struct pipe_dentry {
	uint64_t directory;
	char name[NAME_MAX + 1];
	struct fuse_entry_out entry;
} dentries[DENTRIES_MAX];
static size_t added_count;

static struct pipe_dentry *find_dentry(uint64_t directory, const char *name)
{
	for (size_t i = 0; i < DENTRIES_MAX && i < added_count; i += 1)
		if (dentries[i].directory == directory && strcmp(dentries[i].name, name) == 0)
			return &dentries[i];
	return NULL;
}

void send_pipe_reference(struct remote_fs *fs, uint64_t nodeid)
{
	struct pipe_message message = {.type = PIPE_REFERENCE};
	struct fuse_in_header header = {
		.len = sizeof header + sizeof message, .opcode = OPCODE_PIPE, .nodeid = nodeid};
	send_own_request(fs, &header, &message);
}

bool take_pipe_dentry(struct remote_fs *fs, const struct fuse_in_header *request,
                      struct fuse_entry_out *entry)
{
	const struct pipe_dentry *found = find_dentry(request->nodeid, (const char *)(request + 1));
	if (found == NULL || wire_is_congested(&fs->wire))
		return false;
	*entry = found->entry;
	send_pipe_reference(fs, entry->nodeid);
	return true;
}

void drop_pipe_name(uint64_t directory, const char *name)
{
	struct pipe_dentry *found = find_dentry(directory, name);
	if (found != NULL)
		found->directory = 0;
}

void drop_pipe_dentries(uint64_t nodeid)
{
	for (size_t i = 0; i < DENTRIES_MAX && i < added_count; i += 1)
		if (dentries[i].entry.nodeid == nodeid)
			dentries[i].directory = 0;
}

static void add_dentry(uint64_t directory, const char *name, const struct fuse_entry_out *entry)
{
	/* The attributes are cacheable only in a watched directory, and removing another link would change them. */
	if (entry->attr_valid == 0 || entry->attr.nlink != 1 || strlen(name) > NAME_MAX)
		return;
	struct pipe_dentry *added = &dentries[added_count++ % DENTRIES_MAX];
	*added = (struct pipe_dentry){.directory = directory, .entry = *entry};
	strcpy(added->name, name);
}

void update_pipe_dentries(struct remote_fs *fs, const struct fuse_out_header *response, size_t length)
{
	const struct lookup_response *found = (const void *)response;
	const struct pending_request *pending =
		length < sizeof *response ? NULL : map_get(&fs->pending.by_id, response->unique);
	if (pending == NULL)
		return;
	const struct fuse_in_header *request = &pending->header;
	uint32_t opcode = request->opcode;
	const char *name = opcode == FUSE_LOOKUP ? (const char *)pending->body : find_changed_name(request);
	if (name == NULL) {
		drop_pipe_dentries(request->nodeid);
		return;
	}
	drop_pipe_name(request->nodeid, name);
	if (opcode == FUSE_RENAME || opcode == FUSE_RENAME2) {
		drop_pipe_name(((const struct fuse_rename_in *)(request + 1))->newdir,
		               name + strlen(name) + 1);
	} else if (length == sizeof *found && S_ISFIFO(found->entry.attr.mode)) {
		drop_pipe_dentries(found->entry.nodeid);
		add_dentry(request->nodeid, name, &found->entry);
	}
}
