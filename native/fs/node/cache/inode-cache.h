/* What the file server has pushed (sent without a request) about inodes: their hints and their attributes. */
#ifndef DSH_INODE_CACHE_H
#define DSH_INODE_CACHE_H

#include "map.h"
#include "wire/wire.h"

enum { LAST_WRITE_SLOTS = 1024 };

/* The state of the cache. The maps are keyed by nodeid. */
struct inode_cache {
	/* Each inode's mask of `enum inode_hint`, in place of a pointer. */
	struct map hints;
	/* The struct fuse_attr_out of each inode whose attributes arrived before any process requested them. */
	struct map attributes;
	/*
	 * The files that may have been replaced by another file at the same path, while the kernel still caches
	 * the old dentry. The value is the PID of the last process whose open failed with ESTALE, or an arbitrary
	 * non-NULL pointer if no open has failed yet.
	 */
	struct map replaced;
	/*
	 * The `request_count` (server-link.h) at each file's latest change, indexed by a hash of the nodeid. A
	 * collision is harmless: the file merely appears to have been written, which causes a cache miss.
	 */
	uint64_t last_writes[LAST_WRITE_SLOTS];
};

/* Records that the request with this number changes the file's content. */
void set_last_write(struct inode_cache *inodes, uint64_t nodeid, uint64_t request_count);
/* Returns true if this node may have changed the file after the file server had received `request_count` requests. */
bool has_changed_since(const struct inode_cache *inodes, uint64_t nodeid, uint64_t request_count);
/* Caches attributes. Returns false instead if this node may have written to the file since they were read. */
bool cache_pushed_attributes(struct inode_cache *inodes, const struct pushed_attributes *pushed);
/* Drops a file's pushed attributes, because the file has changed or the kernel has evicted its inode. */
void drop_pushed_attributes(struct inode_cache *inodes, uint64_t nodeid);
/* Returns true if the file server has given the inode this hint. */
bool has_hint(const struct inode_cache *inodes, uint64_t nodeid, enum inode_hint hint);

#endif
