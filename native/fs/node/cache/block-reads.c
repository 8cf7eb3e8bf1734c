/* Serves the kernel's READs from blocks, and queues those READs that have to wait for a fetch. */
#include "block-reads.h"

#include <string.h>
#include <sys/param.h>

#include "memory.h"
#include "node/requests/server-link.h"

enum {
	/*
	 * The size from which a READ is always worth a fetch. The kernel's readahead reaches it once a process reads
	 * sequentially. A page fault reads more.
	 */
	LARGE_READ_BYTES = 64 * 1024,
	/* The distance by which concurrent READs of one sequential reader may arrive out of order. */
	SEQUENCE_SLACK_BYTES = 2 * BLOCK_BYTES,
	/* The number of blocks that a file of unknown size is assumed to have. */
	ASSUMED_BLOCK_COUNT = 8,
	/* The most fetches that one READ may start: one for the hashes, and one for the content. */
	FETCHES_PER_READ_MAX = 2,
};

static void record_access(struct access_pattern *pattern, const struct fuse_read_in *in)
{
	if (in->offset > pattern->next_offset + SEQUENCE_SLACK_BYTES ||
	    in->offset + SEQUENCE_SLACK_BYTES < pattern->next_offset)
		pattern->run_bytes = pattern->hashed_end = pattern->streamed_end = 0;
	else if (in->offset + in->size > pattern->next_offset)
		pattern->run_bytes += in->size;
	pattern->next_offset = in->offset + in->size;
}

struct manifest *begin_block_read(struct manifests *manifests, const struct fuse_in_header *header)
{
	const struct fuse_read_in *in = (const void *)(header + 1);
	/* Only O_DIRECT requests carry a lock owner. They bypass all caches. */
	if (header->opcode != FUSE_READ || in->read_flags & FUSE_READ_LOCKOWNER || in->size > DATA_BYTES_MAX)
		return NULL;
	struct manifest *manifest = get_manifest(manifests, header->nodeid);
	manifest->is_forgotten = false;
	record_access(&manifest->pattern, in);
	return manifest;
}

struct reader get_reader(const struct waiting_read *read)
{
	return (struct reader){read->command, read->header.unique & SYSTEM_MOUNT_BIT};
}

/* Returns the offset at which a READ ends, as far as the file's size is known. */
static uint64_t find_end(const struct manifest *manifest, const struct fuse_read_in *in)
{
	uint64_t end = in->offset + in->size;
	if (manifest->has_size && end > manifest->file_bytes)
		end = manifest->file_bytes;
	return end > in->offset ? end : in->offset;
}

/* Returns how much of the range from `at` to `end` lies in the first block. */
static size_t length_within_block(uint64_t at, uint64_t end)
{
	return (size_t)MIN(end - at, BLOCK_BYTES - at % BLOCK_BYTES);
}

/* Gathers a READ's data if the node has all its blocks. Otherwise returns false, and the first other one in `*lacking`. */
static bool gather_data(struct manifests *manifests, struct manifest *manifest,
                        const struct waiting_read *read, struct iovec *data, uint64_t *lacking)
{
	static uint8_t bytes[DATA_BYTES_MAX];
	uint64_t start = read->in.offset, end = find_end(manifest, &read->in);
	for (uint64_t at = start; at < end; at += length_within_block(at, end)) {
		struct block *block = find_block(manifest, *lacking = at / BLOCK_BYTES);
		if (block == NULL || !load_block(manifests, manifest, block))
			return false;
		memcpy(bytes + (at - start), block->buffer->bytes + at % BLOCK_BYTES,
		       length_within_block(at, end));
	}
	*data = (struct iovec){bytes, end - start};
	for (uint64_t at = start; at < end; at += length_within_block(at, end))
		record_served_bytes(manifests, find_block(manifest, at / BLOCK_BYTES),
		                    length_within_block(at, end));
	*find_outcome(manifests, get_reader(read)) = manifest->outcome;
	if (manifest->is_unreported)
		report_open(manifests->server, manifest->nodeid, read->command);
	manifest->is_unreported = false;
	return true;
}

/*
 * Decides whether to serve a READ by fetching whole blocks. Small READs all over a file, as from a database, are not
 * worth a block each. A block takes about as long as a round trip, so blocks are fetched once the round trips have
 * cost as much as the whole file would have.
 */
static bool is_worth_fetching(const struct manifests *manifests, struct manifest *manifest,
                              const struct fuse_read_in *in, bool is_volatile)
{
	uint64_t block_count =
		manifest->has_size ? count_file_blocks(manifest->file_bytes) : ASSUMED_BLOCK_COUNT;
	if (in->size >= LARGE_READ_BYTES || manifest->pattern.run_bytes >= SEQUENCE_SLACK_BYTES)
		return true;
	if (in->offset > 0 && !has_room_for_hashes(manifests))
		return false;
	/* If the node has the blocks, only their hashes travel. That is in vain if the file changes, though. */
	bool is_cheap = manifest->outcome == OUTCOME_HIT && !manifest->is_short_lived &&
	                block_count <= WHOLE_FILE_BLOCKS &&
	                find_block(manifest, in->offset / BLOCK_BYTES) == NULL;
	return ((in->offset == 0 || is_cheap) && !is_volatile) ||
	       ++manifest->pattern.scattered_count >= block_count;
}

enum read_result read_from_blocks(struct manifests *manifests, struct manifest *manifest,
                                  struct waiting_read read, bool is_volatile, struct iovec *data)
{
	uint64_t lacking = 0;
	if (has_deferred_access(&manifests->server->wire, manifest->nodeid))
		return READ_UNCACHED;
	if (gather_data(manifests, manifest, &read, data, &lacking))
		return READ_READY;
	if (manifest->bypass_count > 0) {
		manifest->bypass_count -= 1;
		return READ_UNCACHED;
	}
	if (!is_being_fetched(manifest, lacking)) {
		if (read.fetch_count == FETCHES_PER_READ_MAX ||
		    (read.fetch_count == 0 && !is_worth_fetching(manifests, manifest, &read.in, is_volatile)))
			return READ_UNCACHED;
		read.fetch_count += 1;
		fetch_on_demand(manifests, manifest, get_reader(&read), lacking,
		                count_file_blocks(find_end(manifest, &read.in)));
	}
	struct waiting_read **link = &manifest->waiting_reads;
	while (*link != NULL)
		link = &(*link)->next;
	read.next = NULL;
	*link = copy_bytes(&read, sizeof read);
	return READ_WAITING;
}

bool has_valid_blocks(const struct message *message, const struct file_blocks *body)
{
	if (message->length <= sizeof *body)
		return false;
	size_t length = message->length - sizeof *body;
	if (message->type == MESSAGE_BLOCK)
		return length == get_block_length(body->file_bytes, body->first_block);
	return length > (size_t)body->count * HASH_BYTES && ((const char *)(body + 1))[length - 1] == '\0';
}

struct manifest *receive_blocks(struct manifests *manifests, const struct message *message,
                                const struct file_blocks *body)
{
	if (has_changed_since(manifests->inodes, body->nodeid, body->request_count))
		return NULL;
	struct manifest *manifest = get_manifest(manifests, body->nodeid);
	manifest->is_unreported |= body->flags & BLOCKS_PUSHED && !manifest->has_size;
	if (message->type == MESSAGE_BLOCK)
		add_block(manifests, manifest, body);
	else
		add_hashes(manifests, manifest, body);
	uint64_t system_bit = body->flags & BLOCKS_ON_SYSTEM_MOUNT ? SYSTEM_MOUNT_BIT : 0;
	if (body->flags & BLOCKS_LIKELY)
		fetch_pushed_file(manifests, manifest, (struct reader){body->command, system_bit});
	return manifest;
}
