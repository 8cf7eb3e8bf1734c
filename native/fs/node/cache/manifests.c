/* Keeps the manifests current, and holds in memory the blocks that the kernel is about to read. */
#include "manifests.h"

#include <fcntl.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "clock.h"
#include "memory.h"

enum {
	BUFFER_BYTES_MAX = 48 * 1024 * 1024,
	/*
	 * How long after the latest buffer was added all buffers are freed. A mount lasts for hours, and the blocks
	 * of a program are rarely read entirely.
	 */
	BUFFER_IDLE_MS = 60 * 1000,
};

struct manifest *get_manifest(struct manifests *manifests, uint64_t nodeid)
{
	struct manifest *manifest = map_get(&manifests->by_nodeid, nodeid);
	if (manifest == NULL) {
		manifest = allocate(1, sizeof *manifest);
		manifest->nodeid = nodeid;
		map_put(&manifests->by_nodeid, nodeid, manifest);
	}
	return manifest;
}

static void free_buffer(struct manifests *manifests, struct block *block)
{
	struct block_buffer *buffer = block->buffer;
	if (buffer == NULL)
		return;
	LIST_UNLINK(&manifests->buffers, buffer, link);
	manifests->buffer_bytes -= sizeof *buffer + buffer->length;
	block->buffer = NULL;
	free(buffer);
}

/* Gives a block an uninitialized buffer, at the expense of the oldest ones. */
static uint8_t *add_buffer(struct manifests *manifests, struct block *block, size_t length)
{
	while (manifests->buffer_bytes > BUFFER_BYTES_MAX)
		free_buffer(manifests, manifests->buffers.first->block);
	struct block_buffer *buffer = block->buffer = reallocate(NULL, 1, sizeof *buffer + length);
	*buffer = (struct block_buffer){.block = block, .length = length};
	LIST_APPEND(&manifests->buffers, buffer, link);
	manifests->buffer_bytes += sizeof *buffer + length;
	manifests->buffer_expiry_ms = now_ms() + BUFFER_IDLE_MS;
	return buffer->bytes;
}

static void free_block(struct manifests *manifests, struct block *block)
{
	free_buffer(manifests, block);
	LIST_UNLINK(&manifests->blocks, block, link);
	manifests->block_count -= 1;
	free(block);
}

static void free_blocks(struct manifests *manifests, struct manifest *manifest)
{
	MAP_FOR_EACH (struct block, block, &manifest->blocks)
		free_block(manifests, block);
	map_clear(&manifest->blocks);
	manifest->has_size = false;
}

static void remove_block(struct manifests *manifests, struct manifest *manifest, uint64_t index)
{
	struct block *block = map_remove(&manifest->blocks, index);
	if (block != NULL)
		free_block(manifests, block);
	/* A map never shrinks by itself. */
	if (manifest->blocks.count == 0)
		map_clear(&manifest->blocks);
}

static void evict_oldest_block(struct manifests *manifests)
{
	const struct block *block = manifests->blocks.first;
	/* The misses of the first epoch do not predict the second. */
	block->manifest->outcome = OUTCOME_NONE;
	remove_block(manifests, block->manifest, block->index);
}

/* Adds or replaces an entry, at the expense of the oldest one. */
static void set_block(struct manifests *manifests, struct manifest *manifest, uint64_t index,
                      const uint8_t hash[HASH_BYTES])
{
	remove_block(manifests, manifest, index);
	if (manifests->block_count == manifests->blocks_max)
		evict_oldest_block(manifests);
	struct block *block = allocate(1, sizeof *block);
	*block = (struct block){.manifest = manifest, .index = index};
	memcpy(block->hash, hash, HASH_BYTES);
	LIST_APPEND(&manifests->blocks, block, link);
	manifests->block_count += 1;
	map_put(&manifest->blocks, index, block);
}

void add_hashes(struct manifests *manifests, struct manifest *manifest, const struct file_blocks *message)
{
	const uint8_t *hash = (const uint8_t *)(message + 1);
	if (manifest->file_bytes != message->file_bytes)
		free_blocks(manifests, manifest);
	manifest->is_short_lived = (message->flags & BLOCKS_SHORT_LIVED) != 0;
	manifest->has_size = true;
	manifest->file_bytes = message->file_bytes;
	for (uint64_t index = message->first_block; index < message->first_block + message->count;
	     index += 1, hash += HASH_BYTES) {
		const struct block *known = find_block(manifest, index);
		if (known != NULL && memcmp(known->hash, hash, HASH_BYTES) == 0)
			continue;
		set_block(manifests, manifest, index, hash);
		/* The block may have been cached while the file's mode was less strict. */
		if (has_hint(manifests->inodes, manifest->nodeid, HINT_PRIVATE))
			disk_cache_remove(manifests->disk_cache, hash);
	}
	free(manifest->path);
	manifest->path = copy_string((const char *)hash);
}

bool has_room_for_hashes(const struct manifests *manifests)
{
	return manifests->block_count < manifests->blocks_max / 8 * 7;
}

void add_block(struct manifests *manifests, struct manifest *manifest, const struct file_blocks *message)
{
	struct block *block = find_block(manifest, message->first_block);
	/* If the content was sent on a guess, looking for it shows whether the guess was right. */
	if (block == NULL || manifest->file_bytes != message->file_bytes ||
	    load_block(manifests, manifest, block))
		return;
	size_t length = get_block_length(manifest->file_bytes, block->index);
	memcpy(add_buffer(manifests, block, length), message + 1, length);
	block->state = BLOCK_PRESENT;
	if (!has_hint(manifests->inodes, manifest->nodeid, HINT_PRIVATE))
		disk_cache_store(manifests->disk_cache, message + 1, length, block->hash);
}

struct block *find_block(const struct manifest *manifest, uint64_t index)
{
	return map_get(&manifest->blocks, index);
}

bool load_block(struct manifests *manifests, struct manifest *manifest, struct block *block)
{
	if (block->buffer != NULL || block->state == BLOCK_MISSING)
		return block->buffer != NULL;
	size_t length = get_block_length(manifest->file_bytes, block->index);
	uint8_t *bytes = add_buffer(manifests, block, length);
	bool is_hit = disk_cache_load(manifests->disk_cache, block->hash, bytes, length) ||
	              load_from_node_file(manifests->disk_cache, manifest->path, block->index * BLOCK_BYTES,
	                                  block->hash, bytes, length);
	manifest->outcome = is_hit ? OUTCOME_HIT : OUTCOME_MISS;
	if (!is_hit)
		free_buffer(manifests, block);
	/* The file does not fit in the caches, so fetching whole blocks for small reads does not pay. */
	if (!is_hit && block->state == BLOCK_PRESENT)
		manifest->pattern.scattered_count = 0;
	block->state = is_hit ? BLOCK_PRESENT : BLOCK_MISSING;
	return is_hit;
}

void record_served_bytes(struct manifests *manifests, struct block *block, size_t length)
{
	if (block->buffer != NULL && (block->buffer->served_bytes += length) >= block->buffer->length)
		free_buffer(manifests, block);
}

int expire_buffers(struct manifests *manifests)
{
	int timeout_ms = manifests->buffers.first == NULL ? -1 : ms_until(manifests->buffer_expiry_ms);
	if (timeout_ms != 0)
		return timeout_ms;
	while (manifests->buffers.first != NULL)
		free_buffer(manifests, manifests->buffers.first->block);
#ifdef __GLIBC__
	malloc_trim(0);
#endif
	return -1;
}

static void record_change(struct manifest *manifest)
{
	manifest->pattern = (struct access_pattern){0};
	if (manifest->fetches != NULL)
		manifest->bypass_count = BYPASS_COUNT;
}

/* Discards what is known about a file's content, because it has changed. */
static void drop_manifest(struct manifests *manifests, struct manifest *manifest)
{
	free_blocks(manifests, manifest);
	record_change(manifest);
	manifest->outcome = OUTCOME_MISS;
}

void invalidate_manifest(struct manifests *manifests, uint64_t nodeid, enum outcome expected)
{
	struct manifest *manifest = map_get(&manifests->by_nodeid, nodeid);
	if (manifest == NULL)
		return;
	drop_manifest(manifests, manifest);
	manifest->outcome = expected;
}

/*
 * Discards the blocks that a request changes. A write within the file leaves its other blocks valid, which matters to
 * databases.
 */
void drop_changed_blocks(struct manifests *manifests, const struct fuse_in_header *request)
{
	const struct fuse_write_in *in = (const void *)(request + 1);
	struct manifest *manifest = map_get(&manifests->by_nodeid, request->nodeid);
	if (manifest == NULL)
		return;
	if (request->opcode != FUSE_WRITE || !manifest->has_size || in->flags & O_APPEND ||
	    in->offset + in->size > manifest->file_bytes) {
		drop_manifest(manifests, manifest);
		return;
	}
	record_change(manifest);
	for (uint64_t index = in->offset / BLOCK_BYTES; index * BLOCK_BYTES < in->offset + in->size;
	     index += 1)
		remove_block(manifests, manifest, index);
}

void forget_manifest(struct manifests *manifests, uint64_t nodeid)
{
	struct manifest *manifest = map_get(&manifests->by_nodeid, nodeid);
	if (manifest == NULL)
		return;
	free_blocks(manifests, manifest);
	/* A READ waits only while there is a fetch. */
	manifest->is_forgotten = true;
	if (manifest->fetches != NULL)
		return;
	map_remove(&manifests->by_nodeid, nodeid);
	free(manifest->path);
	free(manifest);
}
