/* Repeats the lookup responses for directories, and keeps their lookup counts right. */
#include "repeated-lookups.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "memory.h"
#include "node/kernel/fuse-messages.h"

/* A directory whose lookup has been recorded. */
struct repeated_directory {
	/* False after a FORGET, with which the file server may have freed the inode. */
	bool is_referenced;
	/* The part of the kernel's `nlookup` that the file server has not counted. */
	uint64_t repeat_count;
};

static bool is_cacheable_directory(const struct fuse_out_header *response)
{
	const struct fuse_entry_out *out = (const void *)(response + 1);
	return response->len == sizeof *response + sizeof *out && S_ISDIR(out->attr.mode) &&
	       out->entry_valid != 0;
}

static void record_directory(struct directory_cache *cache, const struct fuse_entry_out *out)
{
	struct repeated_directory *directory = map_get(&cache->repeated_directories, out->nodeid);
	if (directory == NULL) {
		directory = allocate(1, sizeof *directory);
		map_put(&cache->repeated_directories, out->nodeid, directory);
	}
	directory->is_referenced = true;
	/* From here on, the file server pushes or invalidates these attributes, as it does for the kernel's copy. */
	struct pushed_attributes attributes = {
		.nodeid = out->nodeid,
		.request_count = cache->server->request_count,
		.attributes = {.attr_valid = out->attr_valid, .attr = out->attr},
	};
	cache_pushed_attributes(cache->inodes, &attributes);
}

void record_lookup(struct directory_cache *cache, const struct fuse_in_header *request,
                   const struct fuse_out_header *response)
{
	if (request->opcode != FUSE_LOOKUP || is_system_mount(request) || !is_cacheable_directory(response))
		return;
	/* The file server reports the changes of a name only while the listing is complete. */
	const struct listing *listing = map_get(&cache->listings, request->nodeid);
	if (listing == NULL || !listing->is_complete)
		return;
	struct cached_entry *entry = find_entry(listing, (const char *)(request + 1));
	if (entry == NULL || (entry->state != ENTRY_PRESENT && entry->state != ENTRY_RESOLVED))
		return;

	const struct fuse_entry_out *out = (const void *)(response + 1);
	entry->state = ENTRY_RESOLVED;
	entry->listed->lookup = *out;
	if (!is_mount_point(out))
		record_directory(cache, out);
}

bool repeat_lookup(struct directory_cache *cache, const struct cached_entry *entry,
                   struct fuse_entry_out *out)
{
	if (entry->state != ENTRY_RESOLVED)
		return false;
	const struct fuse_entry_out *recorded = &entry->listed->lookup;
	/* The root of a mount has neither a lookup count nor cacheable attributes. */
	if (is_mount_point(recorded)) {
		*out = *recorded;
		return true;
	}
	/* The kernel replaces its attributes with those in the response, so they must be current. */
	const struct fuse_attr_out *current = map_get(&cache->inodes->attributes, recorded->nodeid);
	struct repeated_directory *directory = map_get(&cache->repeated_directories, recorded->nodeid);
	if (current == NULL || current->attr_valid == 0 || directory == NULL || !directory->is_referenced)
		return false;
	directory->repeat_count += 1;
	*out = *recorded;
	out->attr = current->attr;
	return true;
}

uint64_t forget_lookups(struct directory_cache *cache, uint64_t nodeid, uint64_t count)
{
	struct repeated_directory *directory = map_get(&cache->repeated_directories, nodeid);
	if (directory == NULL)
		return count;
	/* The repetitions go first, so that the file server keeps the inode for as long as the kernel has any count. */
	uint64_t own_count = MIN(count, directory->repeat_count);
	directory->repeat_count -= own_count;
	directory->is_referenced = false;
	if (directory->repeat_count == 0)
		free(map_remove(&cache->repeated_directories, nodeid));
	return count - own_count;
}
