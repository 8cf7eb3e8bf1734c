/* Adds, flushes, evicts and removes handles. */
#include "handles.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "failed-writes.h"
#include "memory.h"
#include "server/cache/invalidation.h"
#include "server/coherence/eviction.h"
#include "server/coherence/other-writers.h"
#include "server/coherence/remote-changes.h"
#include "server/protocol/control.generated.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/open-inode.h"
#include "write-credit.h"

enum { REPORTED_FILES_MAX = 100 };

struct handle *add_handle(struct filesystem *fs, uint64_t id, struct inode *inode, struct command *command,
                          int descriptor, int flags)
{
	struct handle *handle = allocate(1, sizeof *handle);
	*handle = (struct handle){.id = id,
	                          .inode = inode,
	                          .next = inode->handles,
	                          .command = attach_handle(command),
	                          .flags = flags};
	inode_set_descriptor(fs->inodes, &handle->descriptor, descriptor);
	inode->handles = handle;
	map_put(&fs->handles->by_id, id, handle);
	update_write_credit(fs, handle->descriptor);
	return handle;
}

struct handle *find_handle(const struct handle_table *handles, const struct inode *inode, uint64_t id)
{
	struct handle *handle = map_get(&handles->by_id, id);
	return handle != NULL && handle->inode == inode ? handle : NULL;
}

int get_handle_descriptor(struct filesystem *fs, struct handle *handle)
{
	int descriptor = handle->descriptor;
	if (descriptor < 0 && (descriptor = open_contents(fs, handle->inode, handle->flags)) >= 0)
		inode_set_descriptor(fs->inodes, &handle->descriptor, descriptor);
	return descriptor;
}

void flush_handle(struct filesystem *fs, struct handle *handle)
{
	if (!handle->is_dirty || handle->descriptor < 0)
		return;
	handle->is_dirty = false;
	/* Network filesystems write back on each close, even of a duplicate descriptor. */
	int duplicate = fcntl(handle->descriptor, F_DUPFD_CLOEXEC, 0);
	if (duplicate < 0 || close(duplicate) < 0)
		record_failed_write(fs, handle, WHOLE_FILE, errno, false);
	update_write_credit(fs, handle->descriptor);
}

/* Closes the handle's descriptor if it is open, and records any failure. */
static void close_handle_descriptor(struct filesystem *fs, struct handle *handle)
{
	if (handle->descriptor < 0)
		return;
	record_own_close(fs, handle->inode);
	if (inode_close_descriptor(fs->inodes, &handle->descriptor) < 0 && handle->is_dirty)
		record_failed_write(fs, handle, WHOLE_FILE, errno, false);
	handle->is_dirty = false;
}

void report_open_file(struct filesystem *fs, const struct handle *handle)
{
	char path[PATH_MAX];
	struct command *command = handle->command;
	if (command->is_running && open_inode(fs, handle->inode) == 0 && inode_path(handle->inode, path) &&
	    command->reported_file_count++ < REPORTED_FILES_MAX)
		send_to_agent(0, EVENT_OPEN_FILE " %u %s", command->id, path);
}

void remove_handle(struct filesystem *fs, struct handle *handle)
{
	close_handle_descriptor(fs, handle);
	struct handle **link = &handle->inode->handles;
	while (*link != handle)
		link = &(*link)->next;
	*link = handle->next;
	map_remove(&fs->handles->by_id, handle->id);
	/* The kernel's FORGET may have overtaken the RELEASE. */
	forget_inode(fs, handle->inode, 0);
	detach_handle(fs->server, handle->command);
	free(handle);
}

static bool can_reopen(const struct inode *inode)
{
	mode_t mode = inode->status.stx_mode;
	return inode->dentries.first != NULL && mode & S_IRUSR && mode & S_IWUSR;
}

/* Closes the descriptor of the next handle in turn. Returns false if all are closed. */
static bool evict_handle(struct filesystem *fs)
{
	for (size_t i = 0; i <= fs->handles->by_id.count; i += 1) {
		struct handle *handle = map_next(&fs->handles->by_id, &fs->handles->eviction_cursor);
		if (handle == NULL)
			fs->handles->eviction_cursor = 0;
		/* The inodes that are still open were used last. */
		if (handle == NULL || handle->descriptor < 0 || handle->inode->lru.list != NULL ||
		    !can_reopen(handle->inode))
			continue;
		close_handle_descriptor(fs, handle);
		return true;
	}
	return false;
}

void evict_handles(struct filesystem *fs)
{
	while (is_short_of_descriptors(fs) && evict_handle(fs))
		continue;
}

/*
 * Takes a handle away from its fenced command, and closes the file unless the fence keeps it. The handle itself
 * remains, because a process that has daemonized may use it, which reopens the file.
 */
static void release_handle(struct filesystem *fs, struct handle *handle)
{
	report_open_file(fs, handle);
	/* This comes first, so that the node acknowledges no write after it has dropped the file's data. */
	send_message(fs->server->output, MESSAGE_WRITE_FAILED, &handle->id, sizeof handle->id, NULL, 0);
	if (handle->command->fence == FENCE_CLOSING_FILES) {
		open_inode(fs, handle->inode);
		close_handle_descriptor(fs, handle);
	}
	drop_refused_data(fs, handle->inode);
	disown_handle(fs->server->commands, &handle->command);
}

void release_fenced_handles(struct filesystem *fs)
{
	MAP_FOR_EACH (struct handle, each, &fs->handles->by_id)
		if (each->command->fence != FENCE_NONE)
			release_handle(fs, each);
}
