/*
 * The disk cache: the remote node's persistent cache of file content, which avoids transferring data that the
 * node already has.
 *
 * For each read, the node picks a "candidate": content that may match the forwarded file. The candidate is what
 * the node cached for that path, possibly days ago, or else the node's own file at the same path. The node
 * sends the candidate's hash with the request. As with an HTTP conditional request, the file server sends the
 * content only if the real file has a different hash. A stale, corrupt or forged candidate therefore costs time
 * but never changes what commands see.
 */
#ifndef DSH_DISK_CACHE_H
#define DSH_DISK_CACHE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "hash.h"
#include "map.h"
#include "path-table.h"
#include "wire.h"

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
	/* Each inode's mask of `enum inode_hint`. Files with HINT_PRIVATE are not cached. */
	const struct map *hints;
	/* The path table, keyed by nodeid. */
	struct map paths;
	/* Requests whose responses have not arrived, keyed by request ID. */
	struct map pending_requests;
	/* The buffer that disk_cache_rebuild_response or disk_cache_find returned most recently. */
	void *last_result;
};

/* Opens the cache. Call it before the mount namespace hides the node's own files. */
void disk_cache_open(struct disk_cache *cache, const struct map *hints);
/*
 * Registers a request that is about to be forwarded, and hashes its candidate into `hash`. Returns the number
 * of bytes to append to the request: HASH_BYTES, or 0 if there is no candidate.
 */
size_t disk_cache_begin_request(struct disk_cache *cache, const struct fuse_in_header *header,
                                uint8_t hash[HASH_BYTES]);
/*
 * Caches the file content that a response or a MESSAGE_PREFETCHED carries. If the response is to a LOOKUP or
 * READDIRPLUS, adds its file names to the path table instead.
 */
void disk_cache_record_response(struct disk_cache *cache, const struct fuse_out_header *response,
                                size_t length);
/*
 * Rebuilds the full response from a MESSAGE_NOT_MODIFIED. `header` is the body of that message, which holds
 * only the FUSE headers. Returns those headers followed by the request's candidate, and updates `*length`. The
 * result is valid until the next call of this function or disk_cache_find. Returns NULL if the request had no
 * candidate.
 */
const void *disk_cache_rebuild_response(struct disk_cache *cache, const void *header, size_t *length);
/* Caches the whole content of a small file that arrived by readahead. */
void disk_cache_put(struct disk_cache *cache, uint64_t nodeid, const void *content, size_t length);
/*
 * Returns a file's candidate if it matches `hash`, and sets `*length`; otherwise returns NULL. The result is
 * valid until the next call of this function or disk_cache_rebuild_response.
 */
const void *disk_cache_find(struct disk_cache *cache, uint64_t nodeid, const uint8_t hash[HASH_BYTES],
                            size_t *length);

/* cache-eviction.c */

/* Sets the initial write budget from the free disk space. */
void disk_cache_init_budget(struct disk_cache *cache);
/*
 * Deducts `length` bytes from the write budget, and starts a background eviction pass if the budget is low.
 * Returns false if the bytes must not be written.
 */
bool disk_cache_reserve(struct disk_cache *cache, size_t length);

#endif
