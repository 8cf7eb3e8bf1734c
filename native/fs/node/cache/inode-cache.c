/* Stores pushed attributes, unless a later write from this node has made them stale. */
#include "inode-cache.h"

#include <stdlib.h>

#include "memory.h"

void set_last_write(struct inode_cache *inodes, uint64_t nodeid, uint64_t request_count)
{
	inodes->last_writes[nodeid % LAST_WRITE_SLOTS] = request_count;
}

bool has_changed_since(const struct inode_cache *inodes, uint64_t nodeid, uint64_t request_count)
{
	return request_count < inodes->last_writes[nodeid % LAST_WRITE_SLOTS];
}

bool cache_pushed_attributes(struct inode_cache *inodes, const struct pushed_attributes *pushed)
{
	if (has_changed_since(inodes, pushed->nodeid, pushed->request_count)) {
		/* The change may have been to another file in the same slot, which has left older attributes valid. */
		struct fuse_attr_out *older = map_get(&inodes->attributes, pushed->nodeid);
		if (older != NULL)
			older->attr_valid = 0;
		return false;
	}
	drop_pushed_attributes(inodes, pushed->nodeid);
	if (pushed->attributes.attr_valid != 0)
		map_put(&inodes->attributes, pushed->nodeid,
		        copy_bytes(&pushed->attributes, sizeof pushed->attributes));
	return true;
}

void drop_pushed_attributes(struct inode_cache *inodes, uint64_t nodeid)
{
	free(map_remove(&inodes->attributes, nodeid));
}

bool has_hint(const struct inode_cache *inodes, uint64_t nodeid, enum inode_hint hint)
{
	return ((uintptr_t)map_get(&inodes->hints, nodeid) & hint) != 0;
}
