/* Bounds the size of the inode table, in step with the remote kernel's caches. */
#ifndef DSH_SERVER_EVICTION_H
#define DSH_SERVER_EVICTION_H

#include "server/inodes/inode-table.h"
#include "server/runtime/filesystem.h"

/* Makes the remote kernel evict its unused dentries if it has cached too many. */
void limit_dentries(struct filesystem *fs);
/* Handles FORGET: subtracts `nlookup` from the lookup count, and frees the inode when the count reaches 0. */
void forget_inode(struct filesystem *fs, struct inode *inode, uint64_t nlookup);
/* Returns true if the node has lately had to give up names, or the watches of files that it has read. */
bool has_evicted_recently(const struct filesystem *fs);
/*
 * Returns how many names a listing may have now. Speculative listings, of directories that no process is reading,
 * stop at half of the limit and pause after a prune. Otherwise they would cause the next prune, and then start again.
 */
size_t count_listable_names(const struct filesystem *fs, bool is_speculative);
/*
 * Returns false if the dentry count has reached its hard limit, which means that the remote node ignores
 * requests to evict. Lookups of new names must then fail.
 */
bool can_add_dentry(const struct inode_table *inodes);

#endif
