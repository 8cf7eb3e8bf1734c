/* Answers that came before the node's kernel has asked, and what programs here have written themselves. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "mount.h"

enum {
	/* A command that only looks at many files must not fill the memory. */
	BYTES_MAX = 16 * 1024 * 1024,
	/* Of a file that was written here. */
	WRITTEN_BYTES_MAX = 64 * 1024,
};

/* A notification with the whole content of a file. Error 0: it waits for requests, and is not for the kernel. */
struct content {
	struct fuse_out_header head;
	struct fuse_notify_store_out out;
	uint8_t bytes[];
};

static void drop_all_contents(struct prefetched *prefetched)
{
	size_t place = 0;
	void *each;
	while ((each = map_each(&prefetched->contents, &place)) != NULL)
		free(each);
	free(prefetched->contents.slots);
	prefetched->contents = (struct map){0};
	prefetched->content_bytes = 0;
}

static void drop_content(struct prefetched *prefetched, uint64_t nodeid)
{
	struct content *content = map_get(&prefetched->contents, nodeid);
	if (content == NULL)
		return;
	prefetched->content_bytes -= content->head.len;
	map_put(&prefetched->contents, nodeid, NULL);
	free(content);
}

/* Replaces the one of that file. */
static void add_content(struct prefetched *prefetched, uint64_t nodeid, struct content *content)
{
	drop_content(prefetched, nodeid);
	if (prefetched->content_bytes + content->head.len > BYTES_MAX)
		drop_all_contents(prefetched);
	map_put(&prefetched->contents, nodeid, content);
	prefetched->content_bytes += content->head.len;
}

void prefetched_keep(struct prefetched *prefetched, const void *store, size_t length)
{
	const struct content *content = store;
	if (length < sizeof *content)
		return;
	struct content *kept = allocate(1, length);
	memcpy(kept, content, length);
	kept->head.len = (uint32_t)length;
	/* A notification for the kernel has no number. */
	kept->head.unique = 0;
	add_content(prefetched, content->out.nodeid, kept);
}

void prefetched_keep_content(struct prefetched *prefetched, uint64_t nodeid, const void *bytes, size_t length)
{
	struct content *kept = allocate(1, sizeof *kept + length);
	kept->head.len = (uint32_t)(sizeof *kept + length);
	kept->out.size = (uint32_t)length;
	memcpy(kept->bytes, bytes, length);
	add_content(prefetched, nodeid, kept);
}

bool prefetched_give(struct prefetched *prefetched, uint64_t nodeid, int kernel)
{
	const struct content *content = map_get(&prefetched->contents, nodeid);
	/* Who writes a file may hold what the kernel needs to take this. */
	if (content == NULL || content->head.error != FUSE_NOTIFY_STORE)
		return false;
	bool is_given = write(kernel, content, content->head.len) == (ssize_t)content->head.len;
	drop_content(prefetched, nodeid);
	return is_given;
}

const void *prefetched_find(const struct prefetched *prefetched, uint64_t nodeid,
                            const struct fuse_read_in *wanted, size_t *length)
{
	const struct content *content = map_get(&prefetched->contents, nodeid);
	if (content == NULL)
		return NULL;
	uint64_t offset = wanted->offset < content->out.size ? wanted->offset : content->out.size;
	uint64_t rest = content->out.size - offset;
	*length = wanted->size < rest ? wanted->size : rest;
	return content->bytes + offset;
}

static void drop_attributes(struct prefetched *prefetched, uint64_t nodeid)
{
	free(map_get(&prefetched->attributes, nodeid));
	map_put(&prefetched->attributes, nodeid, NULL);
}

void prefetched_keep_attributes(struct prefetched *prefetched, const struct known_attributes *known)
{
	const struct content *content = map_get(&prefetched->contents, known->nodeid);
	if (content != NULL && content->out.size != known->attributes.attr.size)
		drop_content(prefetched, known->nodeid);
	drop_attributes(prefetched, known->nodeid);
	if (known->attributes.attr_valid == 0)
		return;
	struct fuse_attr_out *kept = allocate(1, sizeof *kept);
	*kept = known->attributes;
	map_put(&prefetched->attributes, known->nodeid, kept);
}

/* Room for more at the end, since programs write a file in pieces. */
static size_t room_for(size_t size)
{
	size_t room = 4096;
	while (room < size)
		room *= 2;
	return sizeof(struct content) + room;
}

/* If the file was empty before, its content is known, and programs read it soon. */
static void keep_written(struct prefetched *prefetched, uint64_t nodeid, const struct fuse_write_in *in)
{
	struct content *content = map_get(&prefetched->contents, nodeid);
	const struct fuse_attr_out *attributes = map_get(&prefetched->attributes, nodeid);
	uint64_t end = in->offset + in->size;
	bool is_new = content == NULL && attributes != NULL && attributes->attr.size == 0;
	if (!is_new && content == NULL)
		return;
	if (end > WRITTEN_BYTES_MAX || (!is_new && content->head.error != 0)) {
		drop_content(prefetched, nodeid);
		return;
	}
	if (is_new || room_for(end) > content->head.len) {
		struct content *larger = allocate(1, room_for(end));
		if (!is_new)
			memcpy(larger, content, content->head.len);
		larger->head.len = (uint32_t)room_for(end);
		add_content(prefetched, nodeid, larger);
		content = larger;
	}
	memcpy(content->bytes + in->offset, in + 1, in->size);
	if (end > content->out.size)
		content->out.size = (uint32_t)end;
}

void prefetched_note_write(struct prefetched *prefetched, uint64_t nodeid, const struct fuse_write_in *in)
{
	keep_written(prefetched, nodeid, in);
	struct fuse_attr_out *kept = map_get(&prefetched->attributes, nodeid);
	uint64_t end = in->offset + in->size;
	if (kept == NULL)
		return;
	if ((in->fh & MADE_HANDLE) == 0) {
		drop_attributes(prefetched, nodeid);
		return;
	}
	/* Its times are not known. */
	kept->attr_valid = 0;
	if (kept->attr.size < end)
		kept->attr.size = end;
}

void prefetched_keep_removed(struct prefetched *prefetched, const void *removed, size_t length)
{
	size_t head_length = sizeof prefetched->removed_from;
	if (length <= head_length || length - head_length > sizeof prefetched->removed)
		return;
	memcpy(&prefetched->removed_from, removed, head_length);
	memcpy(prefetched->removed, (const uint8_t *)removed + head_length, length - head_length);
}

void prefetched_forget_removed(struct prefetched *prefetched, uint64_t directory)
{
	if (directory == 0 || directory == prefetched->removed_from)
		prefetched->removed_from = 0;
}

void prefetched_drop(struct prefetched *prefetched, uint64_t nodeid)
{
	drop_attributes(prefetched, nodeid);
	drop_content(prefetched, nodeid);
}
