/*
 * The part of the file forwarding protocol (wire.h) that transfers file content by block. The remote node asks for
 * the hashes of a file's blocks, and then only for the blocks that it cannot find by their hash.
 *
 * Both ends may always give up on a block, because the node can still forward its kernel's READ.
 */
#ifndef DSH_BLOCKS_H
#define DSH_BLOCKS_H

#include <stddef.h>
#include <stdint.h>

#include "hash.h"

enum {
	/* The size of a block, and the kernel's readahead. The last block of a file may be shorter. */
	BLOCK_BYTES = 128 * 1024,
	/* The most blocks that one request may cover. */
	FETCH_BLOCKS_MAX = 4096,
	/* A request of dsh's own: struct fetch_in. Its empty response follows the messages that it has asked for. */
	OPCODE_FETCH = 60,
};

/* The bit that marks the ID of each OPCODE_FETCH, so that it differs from the IDs of the kernel's requests. */
#define FETCH_REQUEST_BIT (UINT64_C(1) << 60)

/* How an OPCODE_FETCH differs from one for which a process is waiting. */
enum fetch_flag {
	/* The blocks are ahead of the reader, so its command's other reads may overtake them. */
	FETCH_AHEAD = 1 << 0,
	/* No process has read the file. It does not count as read, and nothing is sent if it is private. */
	FETCH_SPECULATIVE = 1 << 1,
};

/* The body of OPCODE_FETCH. Blocks beyond the end of the file are ignored. */
struct fetch_in {
	uint64_t first_block;
	/* For how many blocks to send the hash, and for how many the content. */
	uint32_t hash_count;
	uint32_t content_count;
	/* The file size above which no content is sent. The node may not know the file's size yet. */
	uint64_t file_bytes_max;
	/* A mask of `enum fetch_flag`. */
	uint64_t flags;
};

/* What the node must know about a MESSAGE_HASHES, beyond the hashes. */
enum blocks_flag {
	/* The node has not asked for the file, and must send MESSAGE_PREFETCH_OPENED when a process reads it. */
	BLOCKS_PUSHED = 1 << 0,
	/* The file is likely to be read, so the node should ask for what it lacks of it now. */
	BLOCKS_LIKELY = 1 << 1,
	/* The file is expected to be read through a system mount (SYSTEM_MOUNT_BIT). */
	BLOCKS_ON_SYSTEM_MOUNT = 1 << 2,
	/*
	 * The hashes will probably be evicted soon, so more should not be requested on a guess. A fetch for which a
	 * process is waiting gets only those that its `content_count` covers.
	 */
	BLOCKS_SHORT_LIVED = 1 << 3,
};

/*
 * The start of MESSAGE_HASHES, which continues with `count` hashes and the file's path, and of MESSAGE_BLOCK, which
 * continues with the content of one block.
 */
struct file_blocks {
	uint64_t nodeid;
	/* How many requests the file server had received, as in struct pushed_attributes. */
	uint64_t request_count;
	uint64_t file_bytes;
	uint64_t first_block;
	uint32_t count;
	/* The command on whose behalf the message is sent, as in MESSAGE_REQUEST. */
	uint32_t command;
	/* A mask of `enum blocks_flag`. */
	uint64_t flags;
};

/* Returns the number of blocks in a file. */
static inline uint64_t count_file_blocks(uint64_t file_bytes)
{
	return file_bytes / BLOCK_BYTES + (file_bytes % BLOCK_BYTES != 0);
}

/* Returns the length in bytes of a block that the file has. */
static inline size_t get_block_length(uint64_t file_bytes, uint64_t index)
{
	return index < file_bytes / BLOCK_BYTES ? BLOCK_BYTES : (size_t)(file_bytes % BLOCK_BYTES);
}

/* The `len` in the invalidation of a file that has probably not changed. To the kernel, it means the whole file. */
enum { EXPIRY_LENGTH = -1 };
/* The `off` in an invalidation that leaves the file's content cached. */
enum { ATTRIBUTES_ONLY_OFFSET = -1 };

#endif
