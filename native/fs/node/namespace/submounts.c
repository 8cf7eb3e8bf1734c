/*
 * Gives each of the caller's filesystems its own mount, when a process first looks up its mount point. This
 * file holds the main thread's part: it detects mount points, and serves the staging directories (staging.c).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clock.h"
#include "node/session/mount.h"

/* After a rename, further ones are expected for this long. */
enum { RENAME_PERIOD_MS = 1000 };

/* Returns the attributes of a directory that only this process uses. The inode number identifies an anchor. */
static struct fuse_attr make_attributes(const struct connection *connection, uint64_t nodeid)
{
	return (struct fuse_attr){
		.ino = nodeid | connection->system_bit,
		.mode = S_IFDIR | 0700,
		.nlink = 2,
		.uid = geteuid(),
		.gid = getegid(),
	};
}

/* Responds to a LOOKUP. The attributes expire at once, so that no other process ever sees them. */
static void respond_with_directory(struct remote_fs *fs, const struct connection *connection,
                                   const struct fuse_in_header *request, uint64_t nodeid)
{
	struct fuse_entry_out entry = {
		.nodeid = nodeid,
		.entry_valid = FOREVER_SECONDS,
		.attr = make_attributes(connection, nodeid),
	};
	kernel_respond(fs, request, 0, &entry, sizeof entry);
}

bool try_staging_request(struct remote_fs *fs, const struct connection *connection,
                         const struct fuse_in_header *request)
{
	const char *name = (const char *)(request + 1);
	bool is_mounter = request->pid == fs->mounter.thread_id;
	bool is_own_thread = is_mounter || request->pid == fs->in_place_mounter.thread_id ||
	                     request->pid == fs->controller.thread_id;
	bool is_staging = (request->nodeid & STAGING_BIT) != 0 || request->nodeid == FUSE_ROOT_ID;
	if (request->opcode == FUSE_LOOKUP && is_own_thread && strcmp(name, STAGING_NAME) == 0) {
		respond_with_directory(fs, connection, request, request->nodeid | STAGING_BIT);
	} else if (request->opcode == FUSE_LOOKUP && is_own_thread && strstr(name, STAGED_SUFFIX) != NULL) {
		respond_with_directory(fs, connection, request, strtoull(name, NULL, 16) & ~SYSTEM_MOUNT_BIT);
	} else if (request->opcode == FUSE_GETATTR && (is_mounter || is_staging)) {
		/* The real attributes could deny access, and their filesystem may be unresponsive. */
		struct fuse_attr_out out = {.attr = make_attributes(connection, request->nodeid)};
		kernel_respond(fs, request, 0, &out, sizeof out);
	} else if (is_staging || (is_mounter && request->opcode == FUSE_GETXATTR)) {
		kernel_respond(fs, request, request->opcode == FUSE_GETXATTR ? ENODATA : EACCES, "", 0);
	} else {
		return false;
	}
	return true;
}

bool is_mount_point(const struct fuse_entry_out *entry)
{
	return entry->nodeid != 0 && S_ISDIR(entry->attr.mode) && entry->attr.rdev == MOUNT_ROOT_RDEV;
}

/* Returns the ID of the nearest anchor at or above a directory. */
static uint64_t find_anchor(const struct remote_fs *fs, const struct connection *connection,
                            uint64_t directory)
{
	/* Renames can leave a cycle in the path table. */
	for (int depth = 0; depth < PATH_MAX / 2; depth += 1) {
		if (has_anchor(directory | connection->system_bit))
			return directory | connection->system_bit;
		const struct path_entry *entry = map_get(&fs->paths, directory);
		if (entry == NULL)
			break;
		directory = entry->directory;
	}
	return connection->mount_root | connection->system_bit;
}

/* Leaves `sibling_path` empty for a system mount, where nothing is renamed. */
static void find_sibling_path(const struct remote_fs *fs, uint64_t directory, struct submount *submount)
{
	char name[ANCHOR_NAME_BYTES], path[PATH_MAX];
	if ((submount->root & SYSTEM_MOUNT_BIT) != 0 ||
	    !path_table_resolve(&fs->paths, directory, format_anchor_name(submount->root, name), path) ||
	    snprintf(submount->sibling_path, PATH_MAX, "caller%s", path) >= PATH_MAX)
		submount->sibling_path[0] = '\0';
}

bool defer_until_mounted(struct remote_fs *fs, const struct connection *connection, uint64_t directory,
                         const struct lookup_response *response)
{
	uint64_t root = response->entry.nodeid;
	if (!is_mount_point(&response->entry))
		return false;
	struct connection *source = open_connection(fs, root >> FILESYSTEM_SHIFT, connection->system_bit);
	if (source == NULL)
		return false;
	if (source->filesystem != 0 && source != connection)
		source->mount_root = root;
	struct submount submount = {
		.response = *response,
		.root = root | connection->system_bit,
		.source_anchor = source->anchor,
		.target_anchor = find_anchor(fs, connection, directory),
		.is_same_connection = source == connection,
		.expects_renames = now_ms() < connection->last_rename_ms + RENAME_PERIOD_MS,
	};
	find_sibling_path(fs, directory, &submount);
	notifier_add(&fs->mounter, NOTIFICATION_SUBMOUNT, &submount, sizeof submount);
	return true;
}
