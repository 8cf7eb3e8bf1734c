/*
 * The disk cache: the remote node's persistent, content-addressed store of blocks (blocks.h). Each block is a file
 * that is named after its hash. The node's own file at the forwarded file's path is a second source.
 *
 * Every block is checked against the file server's hash when it is loaded. A stale, corrupt or forged one therefore
 * costs time, but never changes what commands see.
 */
#ifndef DSH_DISK_CACHE_H
#define DSH_DISK_CACHE_H

#include <stdatomic.h>

#include "cache-eviction.h"
#include "node/kernel/task-queue.h"

/* The state of the disk cache. */
struct disk_cache {
	/* A descriptor for the node's own root directory, or -1. */
	int root;
	struct cache_space space;
	/* The thread that writes blocks. It starts with the first one. */
	struct task_queue writer;
	enum { WRITER_NOT_STARTED, WRITER_RUNNING, WRITER_FAILED } writer_state;
	/* The size of the blocks in its queue. */
	atomic_size_t queued_bytes;
};

/* Opens the cache. Call it before the mount namespace hides the node's own files. */
void disk_cache_open(struct disk_cache *cache);
/* Reads the block with this hash and length into `bytes`. Returns false if the cache has no intact copy. */
bool disk_cache_load(const struct disk_cache *cache, const uint8_t hash[HASH_BYTES], void *bytes,
                     size_t length);
/* Reads a block at `offset` in the node's own file at `path`. Returns false unless the content has this hash. */
bool load_from_node_file(const struct disk_cache *cache, const char *path, uint64_t offset,
                         const uint8_t hash[HASH_BYTES], void *bytes, size_t length);
/*
 * Queues a copy of a block for writing, or drops it if the disk cannot keep up. `hash` is NULL if it is unknown. The
 * block must not belong to a file with HINT_PRIVATE.
 */
void disk_cache_store(struct disk_cache *cache, const void *bytes, size_t length, const uint8_t *hash);
/* Removes the block with this hash, if the cache has it. */
void disk_cache_remove(const struct disk_cache *cache, const uint8_t hash[HASH_BYTES]);
/* Waits briefly for the queued blocks to be written. */
void disk_cache_flush(struct disk_cache *cache);

#endif
