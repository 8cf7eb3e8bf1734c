/*
 * An LRU cache of descriptors. The file server holds a descriptor for each inode, so that the file stays
 * accessible after a rename or an unlink. When descriptors run short, those of the least recently used inodes
 * are closed. Such an inode is reopened by name on demand (open-inode.c).
 */
#include <limits.h>
#include <sys/resource.h>

#include "server.h"

/*
 * The part of the descriptor limit that the cache leaves free, for descriptors that are always open and for
 * those that a request opens briefly.
 */
enum { DESCRIPTORS_RESERVED = 24 };
/*
 * This many of the most recently used inodes are never closed, because one request may use all of them at once.
 */
enum { PINNED_INODES = 4 };

int raise_descriptor_limit(void)
{
	struct rlimit files = {0};
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	return files.rlim_max < INT_MAX ? (int)files.rlim_max : INT_MAX;
}

static bool is_over_budget(const struct server *server)
{
	size_t used = server->inodes.descriptor_count + server->locks.owner_count + server->fsync_count;
	/*
	 * An eighth of the limit is reserved for sockets to the worker processes that serve network filesystems
	 * (mount-workers.c).
	 */
	size_t limit = (size_t)server->descriptors_max;
	return used + DESCRIPTORS_RESERVED + limit / 8 > limit;
}

static void evict(struct server *server, struct inode *inode)
{
	lru_move(inode, NULL);
	close_write_descriptor(server, inode);
	/* An inode without a name cannot be reopened, so it stays open until the kernel sends FORGET. */
	if (inode->dentries != NULL)
		inode_close_descriptor(&server->inodes, &inode->descriptor);
}

/*
 * Files being written are evicted last. An evicted file cannot be reopened if a local process has renamed it in
 * the meantime, as log rotation does.
 */
void evict_descriptors(struct server *server)
{
	struct inode_table *table = &server->inodes;
	while (table->open_inodes.count > PINNED_INODES && is_over_budget(server)) {
		struct inode *inode = table->open_inodes.least_recent;
		if (inode->write_descriptor >= 0)
			lru_move(inode, &table->inodes_being_written);
		else
			evict(server, inode);
	}
	while (table->inodes_being_written.count > 0 && is_over_budget(server))
		evict(server, table->inodes_being_written.least_recent);
}

static bool is_on_same_mount(const struct inode *inode, const struct statx *other)
{
	return inode->cached_attributes.stx_dev_major == other->stx_dev_major &&
	       inode->cached_attributes.stx_dev_minor == other->stx_dev_minor &&
	       inode->cached_attributes.stx_mnt_id == other->stx_mnt_id;
}

void close_inodes_for_unmount(struct server *server)
{
	const struct inode *root = inode_find(&server->inodes, FUSE_ROOT_ID);
	struct inode *inode = root == NULL ? NULL : server->inodes.open_inodes.least_recent;
	for (struct inode *next; inode != NULL; inode = next) {
		next = inode->more_recent;
		if (inode->write_descriptor < 0 && !is_on_same_mount(inode, &root->cached_attributes) &&
		    !is_on_same_mount(inode, &server->home_status))
			evict(server, inode);
	}
}
