/* The in-memory prefetch cache: content and attributes that arrived before the kernel requested them. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "mount.h"

enum {
	/* Bounds memory use, because a command may stat many files without opening them. */
	CONTENT_BYTES_MAX = 16 * 1024 * 1024,
};

/*
 * A file's whole content, laid out as a FUSE_NOTIFY_STORE. In a FUSE notification, `header.error` holds the
 * notification code. If that field is 0, the content is used only to respond to READ requests, and is never
 * written to the kernel as a notification.
 */
struct content {
	struct fuse_out_header header;
	struct fuse_notify_store_out out;
	uint8_t bytes[];
};

static void drop_all_contents(struct prefetch_cache *prefetched)
{
	size_t cursor = 0;
	void *each;
	while ((each = map_next(&prefetched->contents, &cursor)) != NULL)
		free(each);
	free(prefetched->contents.slots);
	prefetched->contents = (struct map){0};
	prefetched->content_bytes = 0;
}

static void drop_content(struct prefetch_cache *prefetched, uint64_t nodeid)
{
	struct content *content = map_get(&prefetched->contents, nodeid);
	if (content == NULL)
		return;
	prefetched->content_bytes -= content->header.len;
	map_put(&prefetched->contents, nodeid, NULL);
	free(content);
}

/* Adds content to the cache, replacing any earlier content of the file. A full cache is emptied first. */
static void add_content(struct prefetch_cache *prefetched, uint64_t nodeid, struct content *content)
{
	drop_content(prefetched, nodeid);
	if (prefetched->content_bytes + content->header.len > CONTENT_BYTES_MAX)
		drop_all_contents(prefetched);
	map_put(&prefetched->contents, nodeid, content);
	prefetched->content_bytes += content->header.len;
}

void prefetch_put_notification(struct prefetch_cache *prefetched, const void *notification, size_t length)
{
	const struct content *content = notification;
	if (length < sizeof *content)
		return;
	struct content *copy = allocate(1, length);
	memcpy(copy, content, length);
	copy->header.len = (uint32_t)length;
	/* A FUSE notification has request ID 0. */
	copy->header.unique = 0;
	add_content(prefetched, content->out.nodeid, copy);
}

void prefetch_put_content(struct prefetch_cache *prefetched, uint64_t nodeid, const void *bytes,
                          size_t length)
{
	struct content *copy = allocate(1, sizeof *copy + length);
	copy->header.len = (uint32_t)(sizeof *copy + length);
	copy->out.size = (uint32_t)length;
	memcpy(copy->bytes, bytes, length);
	add_content(prefetched, nodeid, copy);
}

bool prefetch_store_in_kernel(struct prefetch_cache *prefetched, uint64_t nodeid, int device)
{
	const struct content *content = map_get(&prefetched->contents, nodeid);
	/*
	 * Only content from prefetch_put_notification may go into the page cache. Content from any other source belongs to a
	 * file that may already be open. A process that is writing to that file may hold a kernel lock, which
	 * would block the FUSE_NOTIFY_STORE.
	 */
	if (content == NULL || content->header.error != FUSE_NOTIFY_STORE)
		return false;
	bool is_stored = write(device, content, content->header.len) == (ssize_t)content->header.len;
	drop_content(prefetched, nodeid);
	return is_stored;
}

const void *prefetch_find(const struct prefetch_cache *prefetched, uint64_t nodeid,
                          const struct fuse_read_in *request, size_t *length)
{
	const struct content *content = map_get(&prefetched->contents, nodeid);
	if (content == NULL)
		return NULL;
	uint64_t offset = request->offset < content->out.size ? request->offset : content->out.size;
	uint64_t rest = content->out.size - offset;
	*length = request->size < rest ? request->size : rest;
	return content->bytes + offset;
}

static void drop_attributes(struct prefetch_cache *prefetched, uint64_t nodeid)
{
	free(map_get(&prefetched->attributes, nodeid));
	map_put(&prefetched->attributes, nodeid, NULL);
}

void prefetch_put_attributes(struct prefetch_cache *prefetched, const struct pushed_attributes *pushed)
{
	const struct content *content = map_get(&prefetched->contents, pushed->nodeid);
	if (content != NULL && content->out.size != pushed->attributes.attr.size)
		drop_content(prefetched, pushed->nodeid);
	drop_attributes(prefetched, pushed->nodeid);
	if (pushed->attributes.attr_valid == 0)
		return;
	struct fuse_attr_out *copy = allocate(1, sizeof *copy);
	*copy = pushed->attributes;
	map_put(&prefetched->attributes, pushed->nodeid, copy);
}

void prefetch_apply_write(struct prefetch_cache *prefetched, uint64_t nodeid, const struct fuse_write_in *in,
                          bool was_empty)
{
	drop_content(prefetched, nodeid);
	struct fuse_attr_out *copy = map_get(&prefetched->attributes, nodeid);
	uint64_t end = in->offset + in->size;
	if (copy == NULL)
		return;
	if (!was_empty) {
		drop_attributes(prefetched, nodeid);
		return;
	}
	/* The new timestamps are unknown, so from now on these attributes serve only size queries. */
	copy->attr_valid = 0;
	if (copy->attr.size < end)
		copy->attr.size = end;
}

void prefetch_invalidate(struct prefetch_cache *prefetched, uint64_t nodeid)
{
	drop_attributes(prefetched, nodeid);
	drop_content(prefetched, nodeid);
}
