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
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "wire/blocks.h"
#include "node/kernel/connections.h"

/* The length of a cache file's name, which is a hash in hexadecimal. */
enum { CACHE_NAME_LENGTH = 2 * HASH_BYTES };

/* The state of the disk cache. */
struct disk_cache {
	/* Descriptors for the node's own root directory and for the cache directory, or -1. */
	int root;
	int directory;
	/*
	 * The write budget (how many more bytes may be written), and the low-water mark that triggers eviction.
	 */
	_Atomic int64_t budget_bytes;
	_Atomic int64_t budget_low_bytes;
	/* The least that a file or a write counts against the budget. */
	_Atomic int64_t charge_min_bytes;
	atomic_bool is_evicting;
	/* The thread that writes blocks. It starts with the first one. */
	struct notifier writer;
	enum { WRITER_NOT_STARTED, WRITER_RUNNING, WRITER_FAILED } writer_state;
	/* The size of the blocks in its queue. */
	atomic_size_t queued_bytes;
};

/* Opens the cache. Call it before the mount namespace hides the node's own files. */
void disk_cache_open(struct disk_cache *cache, struct remote_fs *fs);
/* Reads the block with this hash and length into `bytes`. Returns false if the cache has no intact copy. */
bool disk_cache_load(const struct disk_cache *cache, const uint8_t hash[HASH_BYTES], void *bytes,
                     size_t length);
/* Like disk_cache_load, but reads at `offset` in the node's own file at `path`. */
bool load_from_node_file(const struct disk_cache *cache, const char *path, uint64_t offset,
                         const uint8_t hash[HASH_BYTES], void *bytes, size_t length);
/*
 * Queues a copy of a block for writing, or drops it if the disk cannot keep up. `hash` is NULL if it is unknown. The
 * block must not belong to a file with HINT_PRIVATE.
 */
void disk_cache_store(struct disk_cache *cache, const void *bytes, size_t length, const uint8_t *hash);
/* Writes a block that disk_cache_store has queued. Runs in the writer thread. */
void disk_cache_write(struct disk_cache *cache, uint8_t *item, size_t item_length);
/* Removes the block with this hash, if the cache has it. */
void disk_cache_remove(const struct disk_cache *cache, const uint8_t hash[HASH_BYTES]);
/* Waits briefly for the queued blocks to be written. */
void disk_cache_flush(struct disk_cache *cache);

/* cache-eviction.c */

/* Sets the initial write budget from the free disk space. */
void disk_cache_init_budget(struct disk_cache *cache);
/*
 * Deducts `length` bytes from the write budget, and starts a background eviction pass if the budget is low. Waits
 * for that pass if the budget is used up. Returns false if the bytes must not be written.
 */
bool disk_cache_reserve(struct disk_cache *cache, size_t length);

#endif
