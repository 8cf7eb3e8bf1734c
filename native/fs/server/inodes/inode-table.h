/*
 * The inode table: the inodes and dentries that the remote kernel has looked up. That kernel caches both until
 * they are invalidated, so the file server must track every one.
 */
#ifndef DSH_SERVER_INODE_TABLE_H
#define DSH_SERVER_INODE_TABLE_H

#include "inode.h"

/* All inodes and dentries that the remote kernel may have cached. */
struct inode_table {
	/* The inodes, keyed by nodeid and by inode number. */
	struct map by_nodeid;
	struct map by_ino;
	/* The dentries, keyed by a hash of directory and name. */
	struct map dentries;
	size_t dentry_count;
	/* The number of names in all directory snapshots. A listed name need not have a dentry. */
	size_t listed_name_count;
	/* The soft limit on dentries, and the number that triggers the next eviction (coherence/eviction.h). */
	size_t dentry_limit;
	size_t dentry_threshold;
	/*
	 * The latest nodeid that has been assigned. Atomic, because other workers take nodeids for the roots of
	 * mounts.
	 */
	_Atomic uint64_t last_nodeid;
	/* The inodes whose descriptors may be closed when descriptors run short (descriptor-cache.c). */
	struct lru_list open_inodes;
	/* The open inodes that a remote process may be running, which are closed after the others. */
	struct lru_list open_programs;
	/* The number of open descriptors that the inodes and their handles hold. */
	size_t descriptor_count;
};

/* Returns the inode with this nodeid, or NULL. */
struct inode *inode_find(const struct inode_table *table, uint64_t nodeid);
/* Returns the inode for the file that `status` describes, or NULL. */
struct inode *inode_find_by_status(const struct inode_table *table, const struct statx *status);
/*
 * Sets the inode's cached status and indexes the inode by its inode number. If the inode is already indexed,
 * call inode_unhash first.
 */
void inode_rehash(struct inode_table *table, struct inode *inode, const struct statx *status);
/* Adds an inode with a lookup count of 0. The table owns it. A `nodeid` of 0 stands for a new one. */
struct inode *inode_add(struct inode_table *table, uint64_t nodeid, const struct statx *status);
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
/* Returns true if the file still has a hard link, even one that the remote node has not looked up. */
bool is_still_linked(const struct inode *inode);
/* Returns true if the file could be a program or a shared library. */
bool may_be_program(const struct inode *inode);

#endif
