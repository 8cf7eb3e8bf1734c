/*
 * Gives each of the caller's filesystems its own mount, when a process first looks up its mount point. This
 * file holds the main thread's part: it detects mount points, and serves the staging directories (staging.c).
 *
 * The path table maps the nodeids of directories to paths, for mounting below them. It learns from the responses
 * that reveal a directory, so one that was renamed on this node has a stale path.
 */
#include "submounts.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clock.h"
#include "memory.h"
#include "node/kernel/fuse-device.h"
#include "node/kernel/fuse-messages.h"
#include "wire/wire.h"

/* How long further renames are expected after one. */
enum { RENAME_PERIOD_MS = 1000 };

/* A directory's name and the nodeid of its parent directory. */
struct path_entry {
	uint64_t directory;
	char name[];
};

/*
 * Builds the absolute path of `nodeid`, or of `name` in that directory if `name` is not NULL. Returns false if
 * a component is unknown or the path is too long.
 */
static bool path_table_resolve(const struct map *paths, uint64_t nodeid, const char *name,
                               char path[PATH_MAX])
{
	size_t at = PATH_MAX - 1;
	path[at] = '\0';
	while (name != NULL || nodeid != ROOT_NODEID) {
		const struct path_entry *entry = name == NULL ? map_get(paths, nodeid) : NULL;
		if (entry != NULL) {
			name = entry->name;
			nodeid = entry->directory;
		}
		if (name == NULL || strlen(name) + 1 > at)
			return false;
		at -= strlen(name);
		memcpy(path + at, name, strlen(name));
		path[--at] = '/';
		name = NULL;
	}
	memmove(path, path + at, PATH_MAX - at);
	return true;
}

static void add_entry(struct map *paths, const struct fuse_entry_out *found, uint64_t directory,
                      const char *name, size_t length)
{
	if (found->nodeid == 0 || !S_ISDIR(found->attr.mode))
		return;
	free(map_get(paths, found->nodeid));
	struct path_entry *entry = allocate(1, sizeof *entry + length + 1);
	entry->directory = directory;
	memcpy(entry->name, name, length);
	map_put(paths, found->nodeid, entry);
}

void path_table_record(struct map *paths, const struct fuse_in_header *request, const void *body,
                       size_t length)
{
	bool is_mkdir = request->opcode == FUSE_MKDIR;
	const char *name = (const char *)(request + 1) + (is_mkdir ? sizeof(struct fuse_mkdir_in) : 0);
	if (request->opcode == FUSE_READDIRPLUS)
		for (struct fuse_direntplus *each = NULL; (each = next_dirent(body, length, each)) != NULL;)
			add_entry(paths, &each->entry_out, request->nodeid, each->dirent.name,
			          each->dirent.namelen);
	else if ((is_mkdir || request->opcode == FUSE_LOOKUP) && length >= sizeof(struct fuse_entry_out))
		add_entry(paths, body, request->nodeid, name, strlen(name));
}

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
static void respond_with_directory(const struct connection *connection, const struct fuse_in_header *request,
                                   uint64_t nodeid)
{
	struct fuse_entry_out entry = {
		.nodeid = nodeid,
		.entry_valid = FOREVER_SECONDS,
		.attr = make_attributes(connection, nodeid),
	};
	kernel_send(connection, make_response_header(request, 0, sizeof entry), &entry);
}

bool try_staging_request(const struct mounters *mounters, const struct connection *connection,
                         const struct fuse_in_header *request)
{
	const char *name = (const char *)(request + 1);
	bool is_mounter = request->pid == mounters->mounter.thread_id;
	bool is_own_thread = is_mounter || request->pid == mounters->in_place_mounter.thread_id ||
	                     request->pid == mounters->controller.thread_id;
	bool is_staging = (request->nodeid & STAGING_BIT) != 0 || request->nodeid == FUSE_ROOT_ID;
	if (request->opcode == FUSE_LOOKUP && is_own_thread && strcmp(name, STAGING_NAME) == 0) {
		respond_with_directory(connection, request, request->nodeid | STAGING_BIT);
	} else if (request->opcode == FUSE_LOOKUP && is_own_thread && strstr(name, STAGED_SUFFIX) != NULL) {
		respond_with_directory(connection, request, strtoull(name, NULL, 16) & ~SYSTEM_MOUNT_BIT);
	} else if (request->opcode == FUSE_GETATTR && (is_mounter || is_staging)) {
		/* The real attributes could deny access, and their filesystem may be unresponsive. */
		struct fuse_attr_out out = {.attr = make_attributes(connection, request->nodeid)};
		kernel_send(connection, make_response_header(request, 0, sizeof out), &out);
	} else if (is_staging || (is_mounter && request->opcode == FUSE_GETXATTR)) {
		int error = request->opcode == FUSE_GETXATTR ? ENODATA : EACCES;
		kernel_send(connection, make_response_header(request, error, 0), "");
	} else {
		return false;
	}
	return true;
}

/* Returns the ID of the nearest anchor at or above a directory. */
static uint64_t find_anchor(const struct map *paths, const struct connection *connection, uint64_t directory)
{
	/* Renames can leave a cycle in the path table. */
	for (int depth = 0; depth < PATH_MAX / 2; depth += 1) {
		if (has_anchor(directory | connection->system_bit))
			return directory | connection->system_bit;
		const struct path_entry *entry = map_get(paths, directory);
		if (entry == NULL)
			break;
		directory = entry->directory;
	}
	return connection->mount_root | connection->system_bit;
}

/* Sets the submount's `sibling_path`. Leaves it empty for a system mount, where nothing is renamed. */
static void find_sibling_path(const struct map *paths, uint64_t directory, struct submount *submount)
{
	char name[ANCHOR_NAME_BYTES], path[PATH_MAX];
	if ((submount->root & SYSTEM_MOUNT_BIT) != 0 ||
	    !path_table_resolve(paths, directory, format_anchor_name(submount->root, name), path) ||
	    snprintf(submount->sibling_path, PATH_MAX, "caller%s", path) >= PATH_MAX)
		submount->sibling_path[0] = '\0';
}

static bool try_mount(struct submounts *submounts, const struct connection *connection, uint64_t directory,
                      const struct lookup_response *response)
{
	uint64_t root = response->entry.nodeid;
	if (!is_mount_point(&response->entry))
		return false;
	struct connection *source =
		open_connection(submounts->connections, root >> FILESYSTEM_SHIFT, connection->system_bit);
	if (source == NULL)
		return false;
	if (source->filesystem != 0 && source != connection)
		source->mount_root = root;
	struct submount submount = {
		.connection = connection,
		.response = *response,
		.root = root | connection->system_bit,
		.source_anchor = source->anchor,
		.target_anchor = find_anchor(&submounts->paths, connection, directory),
		.is_same_connection = source == connection,
		.expects_renames = now_ms() < connection->last_rename_ms + RENAME_PERIOD_MS,
	};
	find_sibling_path(&submounts->paths, directory, &submount);
	queue_submount(&submounts->mounters, &submount);
	return true;
}

bool defer_until_mounted(struct submounts *submounts, const struct connection *connection,
                         const struct fuse_in_header *request, struct fuse_out_header *response)
{
	if (request->opcode == FUSE_READDIRPLUS) {
		size_t length = response->len - sizeof *response;
		/* Without attributes, the kernel looks a mount point up. */
		for (struct fuse_direntplus *each = NULL;
		     (each = next_dirent(response + 1, length, each)) != NULL;)
			if (is_mount_point(&each->entry_out))
				each->entry_out = (struct fuse_entry_out){0};
		return false;
	}
	/* The mounter may be waiting for this thread, whose path crosses only mounts that exist already. */
	return response->len == sizeof(struct lookup_response) &&
	       request->pid != submounts->mounters.in_place_mounter.thread_id &&
	       try_mount(submounts, connection, request->nodeid, (const void *)response);
}
