/*
 * Reads files by block (blocks.h). A file's "manifest" lists the hashes of its blocks, as far as the file server has
 * sent them. It is valid for as long as the kernel's cached pages are: until an invalidation, or a change on this node.
 *
 * A "fetch" is an OPCODE_FETCH in flight. The kernel's READ waits while a fetch may bring what it needs. Whenever that
 * does not work out, the READ is forwarded as it is, so it is also the READ that reports errors.
 */
#ifndef DSH_MANIFESTS_H
#define DSH_MANIFESTS_H

#include "disk-cache.h"
#include "inode-cache.h"
#include "list.h"
#include "node/requests/server-link.h"

enum {
	/*
	 * The number of hashes to keep for each name that the node may cache (cache-limit.h). By default, the hashes
	 * cover 61 GiB.
	 */
	BLOCKS_PER_CACHED_NAME = 2,
	/* How many READs are forwarded as they are after a fetch has failed, or the file has changed during one. */
	BYPASS_COUNT = 16,
	/*
	 * The number of blocks per fetch at which a file is hashed entirely if it is read out of order, as a program
	 * is.
	 */
	WHOLE_FILE_BLOCKS = 512,
};

/* A block's content in memory. */
struct block_buffer {
	/* The neighbors in the list of all buffers. */
	LIST_LINK(struct block_buffer) link;
	struct block *block;
	size_t length;
	/* How much the kernel has read. Once it has the whole block, the buffer is freed. */
	size_t served_bytes;
	uint8_t bytes[];
};

/* An entry of a manifest. */
struct block {
	/* The neighbors in the list of all blocks. */
	LIST_LINK(struct block) link;
	struct manifest *manifest;
	uint64_t index;
	/* Whether the node had the content when it last looked for it. BLOCK_HASHED means that it has not looked. */
	enum { BLOCK_HASHED, BLOCK_PRESENT, BLOCK_MISSING } state;
	uint8_t hash[HASH_BYTES];
	struct block_buffer *buffer;
};

/* Whether the node had the block that it looked for last. It predicts the same for the next one. */
enum outcome { OUTCOME_NONE, OUTCOME_HIT, OUTCOME_MISS };

/* An OPCODE_FETCH in flight. */
struct fetch {
	struct fetch *next;
	uint64_t id;
	struct fetch_in in;
};

/* A READ from the kernel that is waiting for a fetch. */
struct waiting_read {
	struct waiting_read *next;
	/* The ID of the reader's command, as in MESSAGE_REQUEST. */
	uint32_t command;
	/* How many fetches the READ has started. */
	unsigned fetch_count;
	struct fuse_in_header header;
	struct fuse_read_in in;
};

/* How a file has been read since its content last changed. */
struct access_pattern {
	/* The end of the latest READ, and the length of the sequential run that ends there. */
	uint64_t next_offset;
	uint64_t run_bytes;
	/* The blocks up to which hashes and content have been requested ahead of that run. */
	uint64_t hashed_end;
	uint64_t streamed_end;
	/* The number of small READs that have been forwarded as they are, since the node last lost a block. */
	uint64_t scattered_count;
	/* The number of fetches of hashes that READs have waited for. */
	uint64_t window_count;
	/* True if a block was gone before the reader reached it, because too many files are being streamed. */
	bool has_lost_block;
};

/* A file's manifest, and the state of its reads. */
struct manifest {
	uint64_t nodeid;
	/* The entries, keyed by index. */
	struct map blocks;
	/* False while nothing is known about the content. */
	bool has_size;
	uint64_t file_bytes;
	/* The file's path on the local node, or NULL. */
	char *path;
	/* True if the file server has pushed the file, and does not know of any reader. */
	bool is_unreported;
	/* True if the latest hashes have come with BLOCKS_SHORT_LIVED. */
	bool is_short_lived;
	enum outcome outcome;
	struct access_pattern pattern;
	/* What remains of BYPASS_COUNT. */
	unsigned bypass_count;
	struct fetch *fetches;
	struct waiting_read *waiting_reads;
	/* True if the manifest is to be freed after its last fetch. */
	bool is_forgotten;
};

/* All manifests. */
struct manifests {
	struct server_link *server;
	const struct inode_cache *inodes;
	struct disk_cache *disk_cache;
	struct map by_nodeid;
	/* The manifest for the ID of each fetch, and the number of fetches so far. */
	struct map by_fetch;
	uint64_t fetch_count;
	/* The entries of all manifests, oldest first. Beyond `blocks_max`, the oldest are evicted. */
	LIST_OF(struct block) blocks;
	size_t block_count;
	size_t blocks_max;
	/* The buffers of all blocks, oldest first. */
	LIST_OF(struct block_buffer) buffers;
	size_t buffer_bytes;
	/* The time at which all buffers are freed, unless another one is added. */
	int64_t buffer_expiry_ms;
	/* The latest outcome on the system mounts, and on the others for each recent command. */
	enum outcome system_outcome;
	struct command_outcome {
		uint32_t command;
		enum outcome outcome;
	} command_outcomes[64];
};

/* Returns a file's manifest, which is created if necessary. */
struct manifest *get_manifest(struct manifests *manifests, uint64_t nodeid);
/* Records the hashes of a MESSAGE_HASHES, and its path. */
void add_hashes(struct manifests *manifests, struct manifest *manifest, const struct file_blocks *message);
/* Returns false if more hashes would soon evict others, so that they should not be requested on a guess. */
bool has_room_for_hashes(const struct manifests *manifests);
/* Keeps the content of a MESSAGE_BLOCK in memory, and stores it in the disk cache. */
void add_block(struct manifests *manifests, struct manifest *manifest, const struct file_blocks *message);
/* Returns the entry for a block, or NULL if its hash is unknown. */
struct block *find_block(const struct manifest *manifest, uint64_t index);
/* Brings a block into memory, if the node has it. This may free any other buffer. Returns false on a miss. */
bool load_block(struct manifests *manifests, struct manifest *manifest, struct block *block);
/* Records that the kernel has read `length` bytes of a block. */
void record_served_bytes(struct manifests *manifests, struct block *block, size_t length);
/* Frees the buffers if none has been added for a while. Returns the poll(2) timeout until the next call. */
int expire_buffers(struct manifests *manifests);
/* Discards a file's blocks. `expected` predicts whether the node will have those of the current content. */
void invalidate_manifest(struct manifests *manifests, uint64_t nodeid, enum outcome expected);
/* Discards what a request that changes content makes obsolete. */
void drop_changed_blocks(struct manifests *manifests, const struct fuse_in_header *request);
/* Frees a file's manifest, because the kernel has evicted its inode. */
void forget_manifest(struct manifests *manifests, uint64_t nodeid);

#endif
