/*
 * Prefetches what a command is expected to need. The agent predicts that from what report_use has said about its
 * earlier runs (src/agent/filesystem/session/prefetch-profiles.ts). The node gets only what it could have requested: the
 * listings of a path's directories, and the hashes of a file.
 */
#include "prefetch.h"

#include <stdio.h>
#include <string.h>

#include "file-blocks.h"
#include "listings.h"
#include "server/cache/watch-budget.h"
#include "server/coherence/local-changes.h"
#include "server/inodes/inode-table.h"
#include "server/tree/mounts.h"
#include "server/tree/open-inode.h"

enum {
	/* The number of paths in a slice. The worker serves requests between slices. */
	SLICE_PATHS = 64,
	/*
	 * The limit on the total size of prefetched files. Hashing reads the local disk, so a wrong prediction must
	 * not cost more than this.
	 */
	BUDGET_BYTES = 512 * 1024 * 1024,
	/*
	 * The size up to which a file does not count against the budget, so that a few large libraries cannot crowd
	 * out hundreds of modules, each of which saves a round trip. The number of paths in a profile bounds such
	 * files.
	 */
	SMALL_FILE_BYTES_MAX = 2 * BLOCK_BYTES,
};

/* An item in a filesystem's `prefetch_queue`. Only the used part of `path` is stored. */
struct prefetch_item {
	/* The nodeid of the mount below which `path` is resolved. */
	uint64_t root;
	uint32_t size;
	bool is_system_mount;
	/* The path to prefetch, which starts with a slash. */
	char path[PATH_MAX];
};

static worker_function run_slice;

static void enqueue(struct filesystem *fs, uint64_t root, const char *path, bool is_system_mount)
{
	struct prefetch_item item = {.root = root, .is_system_mount = is_system_mount};
	snprintf(item.path, sizeof item.path, "%s", path);
	item.size = (uint32_t)(offsetof(struct prefetch_item, path) + strlen(item.path) + 1);
	pthread_mutex_lock(&fs->server->lock);
	bool was_idle = !fs->prefetch->is_running;
	fs->prefetch->is_running = true;
	buffer_append(&fs->prefetch->items, &item, item.size);
	pthread_mutex_unlock(&fs->server->lock);
	if (was_idle)
		post_call(fs, run_slice, "", 0);
}

void queue_prefetch(struct server *server, const char *path, bool is_system_mount)
{
	enqueue(find_filesystem(server, ROOT_NODEID), ROOT_NODEID, path, is_system_mount);
}

static bool dequeue(struct filesystem *fs, struct prefetch_item *item)
{
	struct buffer *queue = &fs->prefetch->items;
	pthread_mutex_lock(&fs->server->lock);
	bool has_item = fs->prefetch->is_running = buffer_length(queue) > 0;
	if (has_item) {
		memcpy(item, buffer_front(queue), offsetof(struct prefetch_item, path));
		memcpy(item, buffer_front(queue), item->size);
		buffer_consume(queue, item->size);
	}
	pthread_mutex_unlock(&fs->server->lock);
	return has_item;
}

static void prefetch_file(struct filesystem *fs, struct inode *inode)
{
	uint64_t cost_bytes = inode->status.stx_size > SMALL_FILE_BYTES_MAX ? inode->status.stx_size : 0;
	if (inode->remote.is_read || inode->prefetch.is_prefetched ||
	    cost_bytes > BUDGET_BYTES - fs->prefetch->bytes)
		return;
	if (inode->watch.id < 0 && !has_spare_watches(fs->server->watch_budget))
		return;
	inode->prefetch.is_prefetched = true;
	fs->prefetch->bytes += cost_bytes;
	push_file(fs, inode);
}

/* Walks along a path, and lists each directory on the way. The worker of a mounted filesystem walks the rest. */
static void prefetch_path(struct filesystem *fs, const struct prefetch_item *item)
{
	char name[NAME_MAX + 1];
	const char *rest = item->path;
	struct inode *inode = get_inode(fs, item->root);
	while (inode != NULL && S_ISDIR(inode->status.stx_mode)) {
		/* Commands reach even the system directories through the main mount's `/`. */
		fs->is_system_mount = item->is_system_mount && inode->nodeid != ROOT_NODEID;
		/* A profile lacks the files that were only looked up, but a compiler reads what it finds. */
		enum listing_kind kind = fs->server->is_for_recipes ? LIST_AHEAD_SPARSELY : LIST_AHEAD;
		if (!is_listed(fs, inode) && !send_listing(fs, inode, SMALL_LISTING_NAMES_MAX, kind) &&
		    inode->children.first == NULL)
			return;
		size_t length = *rest == '/' ? strcspn(rest + 1, "/") : 0;
		snprintf(name, sizeof name, "%.*s", (int)length, length == 0 ? "" : rest + 1);
		if (is_listed_by_name_only(fs, inode, name))
			add_to_listing(fs, inode, name);
		const struct dentry *entry = dentry_find(fs->inodes, inode, name);
		if (entry == NULL)
			return;
		rest += 1 + length;
		if (entry->mount != NULL && !entry->mount->is_automount && *rest == '/')
			enqueue(entry->mount->fs, entry->mount->nodeid, rest, item->is_system_mount);
		inode = entry->inode;
	}
	if (inode != NULL && *rest == '\0')
		prefetch_file(fs, inode);
}

static void run_slice(struct filesystem *fs, void *unused)
{
	(void)unused;
	struct prefetch_item item;
	handle_local_changes(fs);
	for (int count = 0; count < SLICE_PATHS; count += 1) {
		if (!dequeue(fs, &item)) {
			fs->prefetch->bytes = 0;
			return;
		}
		if (!fs->server->is_suspended)
			prefetch_path(fs, &item);
	}
	post_call(fs, run_slice, "", 0);
}
