/* The in-memory prefetch cache: attributes that arrived before the kernel requested them. */
#include <stdlib.h>

#include "memory.h"
#include "mount.h"

void prefetch_invalidate(struct prefetch_cache *prefetched, uint64_t nodeid)
{
	free(map_remove(&prefetched->attributes, nodeid));
}

void prefetch_put_attributes(struct prefetch_cache *prefetched, const struct pushed_attributes *pushed)
{
	prefetch_invalidate(prefetched, pushed->nodeid);
	if (pushed->attributes.attr_valid == 0)
		return;
	struct fuse_attr_out *copy = allocate(1, sizeof *copy);
	*copy = pushed->attributes;
	map_put(&prefetched->attributes, pushed->nodeid, copy);
}

void prefetch_apply_write(struct prefetch_cache *prefetched, uint64_t nodeid, const struct fuse_write_in *in,
                          bool was_empty)
{
	struct fuse_attr_out *copy = map_get(&prefetched->attributes, nodeid);
	uint64_t end = in->offset + in->size;
	if (copy == NULL)
		return;
	if (!was_empty) {
		prefetch_invalidate(prefetched, nodeid);
		return;
	}
	/* The new timestamps are unknown, so from now on these attributes serve only size queries. */
	copy->attr_valid = 0;
	if (copy->attr.size < end)
		copy->attr.size = end;
}
