/*
 * The inode table: the inodes and dentries (directory entries) that the remote kernel has looked up. The kernel
 * caches both until they are invalidated, so the file server must track every one. "The kernel" in this header
 * is always the remote node's.
 *
 * A file's "status" is its struct statx, as in stat(2). Its "attributes" are the same data in FUSE's format. A
 * "nodeid" is FUSE's ID for an inode, and has nothing to do with cluster nodes.
 */
#ifndef DSH_INODE_TABLE_H
#define DSH_INODE_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>

#include "server/access/identity.h"
#include "map.h"
#include "directory-snapshot.h"

/* A name in a directory, as of its last lookup. */
struct dentry {
	struct inode *directory;
	/* NULL for a negative dentry: the kernel has cached that the name does not exist. */
	struct inode *inode;
	/* Set in place of `inode` if the name leads to another filesystem. */
	const struct mount *mount;
	struct dentry *hash_next;
	/* The list of the inode's names. `alias_pprev` points to the pointer that links to this dentry. */
	struct dentry *alias_next;
	struct dentry **alias_pprev;
	/* The list of the directory's children. `pprev` points to the pointer that links to this dentry. */
	struct dentry *next;
	struct dentry **pprev;
	/* True if the remote node has created the name, and so knows about it (listings.c). */
	bool is_created_remotely;
	char name[];
};

/* A file or directory that the remote kernel holds a reference to. */
struct inode {
	/* The FUSE node ID and lookup count, as in <linux/fuse.h>. */
	uint64_t nodeid;
	uint64_t nlookup;
	/* The inode's names. The inode is reopened through the first name. */
	struct dentry *dentries;
	/* For a directory, the dentries in it. */
	struct dentry *children;
	/* The status that was last sent to the kernel. */
	struct statx cached_attributes;
	/* True if the kernel has received attributes or content since the last invalidation. */
	bool is_cached_remotely;
	/*
	 * The next inode that has the same inode number but is a different file, such as one on another
	 * filesystem.
	 */
	struct inode *next_same_ino;
	/* The inode's key in `by_ino`. The number in its status may change, as after a copy-up on overlayfs. */
	uint64_t hashed_ino;
	/* The LRU list that contains the inode, or NULL, and its neighbors in that list. */
	struct lru_list *list;
	struct inode *less_recent;
	struct inode *more_recent;
	/* An O_PATH descriptor, or -1. After retain_read_access, it is open for reading instead. */
	int descriptor;
	/* The handles through which the file is open for writing (handles.h). */
	struct handle *handles;
	/* The mask of `enum inode_hint` that the remote node has been sent. */
	uint32_t hints;
	struct inode_identity identity;
	/* The inotify(7) watch descriptor, or -1. */
	int watch;
	/* True if the watch exists only because the file has been listed. It then does not report opens. */
	bool is_watch_passive;
	/* True if the remote kernel may have cached content, because it has read the file. */
	bool is_read;
	/* True if the node has had content, hashes or an unwatched listing since the last invalidation. */
	bool has_cached_content;
	/* True if the node has content from a time when a further change could have left the status as it was. */
	bool is_racy;
	/* True if another process may have the file open for writing (other-writers.c). */
	bool may_have_writer;
	/* How often the file has been reopened to find that out. */
	uint8_t reopen_count;
	/* True if the file has looked like a program, and true once its change has been reported (program-changes.c). */
	bool was_program;
	bool is_change_reported;
	/* For a program, the start of each hash that the node has been sent, keyed by block, in place of a pointer. */
	struct map block_hashes;
	/* True if the file has been used through a read-only mount of program directories. */
	bool is_on_system_mount;
	/*
	 * The epoch in which the remote node last changed the file. An epoch is the time between two reads of
	 * the inotify queue (`epoch` in struct filesystem).
	 */
	uint64_t remote_change_epoch;
	/* The epoch in which it last did more than rename, link or close the file, or set its attributes. */
	uint64_t write_epoch;
	/* The epoch in which the file server last closed the file after writing. */
	uint64_t close_epoch;
	/* The epoch in which the file server last opened the file. */
	uint64_t open_epoch;
	/* True once the file has been prefetched, and once its use has been reported to the agent (prefetch.c). */
	bool is_prefetched;
	bool is_use_reported;
	/* True if the remote node created the file. */
	bool is_created_remotely;
	/* The tags of the rules that make the file readable (struct access in export-policy.h). */
	uint64_t grant_tags;
	/*
	 * Set if the inode is not a real file, but a placeholder on which the remote node mounts a node-local
	 * path (mount-points.c).
	 */
	const struct mount_point *mount_point;
	/* Set if the inode is the root of a mount. Such an inode has no dentry, and is never freed. */
	const struct mount *mount;
	/* True for an automounter's directory, in which a lookup may wait for a mount. */
	bool is_autofs;
	/*
	 * For a directory, the readahead state (readahead.c): how many files to send ahead of a read, and the
	 * nodeid of the next file that has not been sent.
	 */
	unsigned readahead_window;
	uint64_t readahead_next;
	/* The number of the directory's files that the node has asked for out of order, expecting to have them. */
	unsigned scattered_hit_count;
	/* For a directory, its entries as they were last read. */
	struct snapshot listing;
	/* The mounts for which the node holds the directory's listing, and how many changes it survives (listings.c). */
	enum { LISTED_FOR_MAIN_MOUNT = 1, LISTED_FOR_SYSTEM_MOUNT = 2 } listed_views;
	uint32_t listing_changes_left;
	/* True if the node's directory cache may refer to the inode, and so needs MESSAGE_FORGOTTEN. */
	bool is_in_directory_cache;
};

/* A list of inodes, ordered by last use. */
struct lru_list {
	struct inode *least_recent;
	struct inode *most_recent;
	size_t count;
};

/* All inodes and dentries that the remote kernel may have cached. */
struct inode_table {
	/* The inodes, keyed by nodeid, by inode number and by watch descriptor. */
	struct map by_nodeid;
	struct map by_ino;
	struct map by_watch;
	/* The dentries, keyed by a hash of directory and name. */
	struct map dentries;
	size_t dentry_count;
	/* Atomic, because other workers take nodeids for the roots of mounts. */
	_Atomic uint64_t last_nodeid;
	/* The inodes whose descriptors may be closed when descriptors run short (descriptor-cache.c). */
	struct lru_list open_inodes;
	/* Those among them that a remote process may be running, which are closed later. */
	struct lru_list open_programs;
	/* The number of open descriptors that the inodes and their handles hold. */
	size_t descriptor_count;
};

/* Returns the inode with this nodeid, or NULL. */
struct inode *inode_find(const struct inode_table *table, uint64_t nodeid);
/* Returns the inode for the file that `status` describes, or NULL. */
struct inode *inode_find_by_status(const struct inode_table *table, const struct statx *status);
/* Adds an inode with a lookup count of 0. The table owns it. A `nodeid` of 0 stands for a new one. */
struct inode *inode_add(struct inode_table *table, uint64_t nodeid, const struct statx *status);
/*
 * Sets the inode's cached status and indexes the inode by its inode number. If the inode is already indexed,
 * call inode_unhash first.
 */
void inode_rehash(struct inode_table *table, struct inode *inode, const struct statx *status);
/* Removes the inode from the index by inode number, because the filesystem may soon reuse that number. */
void inode_unhash(struct inode_table *table, struct inode *inode);
/* Frees an inode and its dentries. Remove its watch first. */
void inode_free(struct inode_table *table, struct inode *inode);

/* Stores a descriptor in `field`, the `descriptor` of an inode or a handle, and counts it. */
void inode_set_descriptor(struct inode_table *table, int *field, int descriptor);
/* Closes the descriptor in `field` if it is open. Returns the result of close(2), or 0. */
int inode_close_descriptor(struct inode_table *table, int *field);
/*
 * Moves the inode to the most recently used end of `list`. If `list` is NULL, only removes the inode from its
 * current list.
 */
void lru_move(struct inode *inode, struct lru_list *list);

/* Returns the dentry for `name` in `directory`, or NULL. */
struct dentry *dentry_find(const struct inode_table *table, const struct inode *directory, const char *name);
/*
 * Points `name` in `directory` at an inode, replacing any earlier dentry. If `inode` is NULL, creates a
 * negative dentry.
 */
void dentry_set(struct inode_table *table, struct inode *directory, const char *name, struct inode *inode);
/* Unlinks and frees a dentry, without notifying the kernel. */
void dentry_remove(struct inode_table *table, struct dentry *entry);

/* Returns true if both statuses describe the same file on the same mount. */
bool is_same_file(const struct statx *one, const struct statx *other);

#endif
