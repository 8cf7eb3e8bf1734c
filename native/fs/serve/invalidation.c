#include <limits.h>
#include <string.h>

#include "server.h"

enum {
	/* Beyond this, unused names are evicted. Each takes half a kilobyte, together with its file. */
	NAMES_MAX = 250 * 1000,
	/* Only a node that ignores evictions gets this far. It must not exhaust the caller's memory. */
	NAMES_LIMIT = 4 * NAMES_MAX,
};

static void invalidate(struct server *server, int code, const void *body, size_t length, const char *name)
{
	uint8_t bytes[sizeof(struct fuse_out_header) + 64 + NAME_MAX + 1];
	size_t name_length = name == NULL ? 0 : strlen(name) + 1;
	struct fuse_out_header head = {
		.len = (uint32_t)(sizeof head + length + name_length),
		.error = code,
	};
	memcpy(bytes, &head, sizeof head);
	memcpy(bytes + sizeof head, body, length);
	if (name != NULL)
		memcpy(bytes + sizeof head + length, name, name_length);
	wire_send(&server->wire, MESSAGE_INVALIDATE, bytes, head.len, NULL, 0);
	server->invalidations += 1;
}

void invalidate_name(struct server *server, const struct file *directory, const char *name)
{
	struct fuse_notify_inval_entry_out entry = {
		.parent = directory->nodeid,
		.namelen = (uint32_t)strlen(name),
	};
	invalidate(server, FUSE_NOTIFY_INVAL_ENTRY, &entry, sizeof entry, name);
}

void invalidate_file(struct server *server, struct file *file)
{
	/* A notification after an answer would make the kernel throw the answer away. */
	if (!file->is_cached)
		return;
	file->is_cached = false;
	/* Length 0: all of it. */
	struct fuse_notify_inval_inode_out inode = {.ino = file->nodeid};
	invalidate(server, FUSE_NOTIFY_INVAL_INODE, &inode, sizeof inode, NULL);
}

void report_replaced(struct server *server, const struct file *file)
{
	wire_send(&server->wire, MESSAGE_REPLACED, &file->nodeid, sizeof file->nodeid, NULL, 0);
	for (const struct entry *entry = file->children; entry != NULL; entry = entry->next)
		if (entry->file != NULL)
			report_replaced(server, entry->file);
}

static bool is_same_time(const struct statx_timestamp *one, const struct statx_timestamp *other)
{
	return one->tv_sec == other->tv_sec && one->tv_nsec == other->tv_nsec;
}

static bool is_unchanged(const struct statx *cached, const struct statx *now)
{
	return cached->stx_size == now->stx_size && cached->stx_mode == now->stx_mode &&
	       cached->stx_nlink == now->stx_nlink && cached->stx_uid == now->stx_uid &&
	       cached->stx_gid == now->stx_gid && is_same_time(&cached->stx_mtime, &now->stx_mtime) &&
	       is_same_time(&cached->stx_ctime, &now->stx_ctime);
}

void compare_with_cached(struct server *server, struct file *file, const struct statx *now)
{
	if (is_unchanged(&file->cached, now))
		return;
	file->cached = *now;
	invalidate_file(server, file);
}

void note_answer(struct server *server, struct file *file, const struct statx *status)
{
	/* The kernel has no content of a directory. */
	if (S_ISDIR(status->stx_mode))
		file->cached = *status;
	else
		compare_with_cached(server, file, status);
	file->is_cached = true;
}

/* The kernel sends no FORGET for a name that is missing, so these are dropped here. */
static void drop_missing_names(struct server *server)
{
	size_t place = 0;
	struct file *directory;
	while ((directory = map_each(&server->known.files, &place)) != NULL)
		for (struct entry *entry = directory->children, *next; entry != NULL; entry = next) {
			next = entry->next;
			if (entry->file != NULL)
				continue;
			invalidate_name(server, directory, entry->name);
			known_unname(&server->known, entry);
		}
}

/*
 * Only the node's kernel knows which names are unused. Invalidating one that is in use would detach the mounts on it
 * and break getcwd(3) below it.
 */
void limit_names(struct server *server)
{
	size_t count = server->known.entry_count;
	if (count < NAMES_MAX)
		server->names_max = NAMES_MAX;
	if (count < server->names_max)
		return;
	/* FORGETs take a while to arrive, and names in use stay. */
	server->names_max = count + NAMES_MAX / 4;
	drop_missing_names(server);
	wire_send(&server->wire, MESSAGE_SHOW, &(uint32_t){UNANSWERED_ORDER}, sizeof(uint32_t), "prune",
	          sizeof "prune");
}

bool has_room_for_name(const struct server *server)
{
	return server->known.entry_count < NAMES_LIMIT;
}
