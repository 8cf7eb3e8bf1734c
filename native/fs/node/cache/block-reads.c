/* Responds to the kernel's READs from blocks, and keeps those READs that have to wait for a fetch. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "memory.h"
#include "node/session/mount.h"

enum {
	/* The kernel's readahead reaches this size once a process reads sequentially. A page fault reads more. */
	LARGE_READ_BYTES = 64 * 1024,
	/* Concurrent READs of one sequential reader may arrive out of order by this much. */
	SEQUENCE_SLACK_BYTES = 2 * BLOCK_BYTES,
	/* The number of blocks that a file of unknown size is assumed to have. */
	ASSUMED_BLOCK_COUNT = 8,
	/* One fetch for the hashes, and one for the content. */
	FETCHES_PER_READ_MAX = 2,
};

static struct reader get_reader(const struct waiting_read *read)
{
	return (struct reader){read->command, read->header.unique & SYSTEM_MOUNT_BIT};
}

/* Returns the offset at which a READ ends, as far as the file's size is known. */
static uint64_t find_end(const struct manifest *manifest, const struct fuse_read_in *in)
{
	uint64_t end = in->offset + in->size;
	if (manifest->blocks != NULL && end > manifest->file_bytes)
		end = manifest->file_bytes;
	return end > in->offset ? end : in->offset;
}

/* Returns how much of the range from `at` to `end` lies in the first block. */
static size_t length_within_block(uint64_t at, uint64_t end)
{
	return (size_t)MIN(end - at, BLOCK_BYTES - at % BLOCK_BYTES);
}

/* Responds to a READ if the node has all its blocks. Otherwise returns false, and the first other one in `*lacking`. */
static bool try_respond(struct remote_fs *fs, struct manifest *manifest, const struct waiting_read *read,
                        uint64_t *lacking)
{
	static uint8_t bytes[DATA_BYTES_MAX];
	uint64_t start = read->in.offset, end = find_end(manifest, &read->in);
	for (uint64_t at = start; at < end; at += length_within_block(at, end)) {
		struct block *block = find_block(manifest, *lacking = at / BLOCK_BYTES);
		if (block == NULL || !load_block(fs, manifest, block))
			return false;
		memcpy(bytes + (at - start), block->buffer->bytes + at % BLOCK_BYTES,
		       length_within_block(at, end));
	}
	kernel_respond(fs, &read->header, 0, bytes, end - start);
	for (uint64_t at = start; at < end; at += length_within_block(at, end))
		record_served_bytes(&fs->manifests, find_block(manifest, at / BLOCK_BYTES),
		                    length_within_block(at, end));
	*find_outcome(&fs->manifests, get_reader(read)) = manifest->outcome;
	if (manifest->is_unreported)
		report_open(fs, manifest->nodeid, read->command);
	manifest->is_unreported = false;
	return true;
}

/*
 * Small READs all over a file, as from a database, are not worth a block each. A block takes about as long as a round
 * trip, so blocks are fetched once the round trips have cost as much as the whole file would have.
 */
static bool is_worth_fetching(const struct remote_fs *fs, struct manifest *manifest,
                              const struct fuse_read_in *in)
{
	uint64_t block_count =
		manifest->blocks == NULL ? ASSUMED_BLOCK_COUNT : count_file_blocks(manifest->file_bytes);
	if (in->size >= LARGE_READ_BYTES || manifest->pattern.run_bytes >= SEQUENCE_SLACK_BYTES)
		return true;
	/* If the node has the blocks, only their hashes travel. A file with a twin is likely to change, though. */
	bool is_cheap = manifest->outcome == OUTCOME_HIT && block_count <= WHOLE_FILE_BLOCKS;
	return ((in->offset == 0 || is_cheap) && !has_twin(&fs->twins, manifest->nodeid)) ||
	       ++manifest->pattern.scattered_count >= block_count;
}

/* Responds to a READ, or makes it wait for a fetch. Returns false if it must be forwarded. */
static bool try_read(struct remote_fs *fs, struct manifest *manifest, struct waiting_read read)
{
	uint64_t lacking = 0;
	if (has_deferred_access(fs, manifest->nodeid))
		return false;
	if (try_respond(fs, manifest, &read, &lacking))
		return true;
	if (manifest->bypass_count > 0) {
		manifest->bypass_count -= 1;
		return false;
	}
	if (!is_being_fetched(manifest, lacking)) {
		if (read.fetch_count == FETCHES_PER_READ_MAX ||
		    (read.fetch_count == 0 && !is_worth_fetching(fs, manifest, &read.in)))
			return false;
		read.fetch_count += 1;
		fetch_on_demand(fs, manifest, get_reader(&read), lacking,
		                count_file_blocks(find_end(manifest, &read.in)));
	}
	struct waiting_read **link = &manifest->waiting_reads;
	while (*link != NULL)
		link = &(*link)->next;
	read.next = NULL;
	*link = memcpy(allocate(1, sizeof read), &read, sizeof read);
	return true;
}

static void record_access(struct access_pattern *pattern, const struct fuse_read_in *in)
{
	if (in->offset > pattern->next_offset + SEQUENCE_SLACK_BYTES ||
	    in->offset + SEQUENCE_SLACK_BYTES < pattern->next_offset)
		pattern->run_bytes = pattern->hashed_end = pattern->streamed_end = 0;
	else if (in->offset + in->size > pattern->next_offset)
		pattern->run_bytes += in->size;
	pattern->next_offset = in->offset + in->size;
}

bool try_block_read(struct remote_fs *fs, const struct fuse_in_header *header, uint32_t command)
{
	const struct fuse_read_in *in = (const void *)(header + 1);
	/* Only O_DIRECT requests carry a lock owner. They bypass all caches. */
	if (header->opcode != FUSE_READ || in->read_flags & FUSE_READ_LOCKOWNER || in->size > DATA_BYTES_MAX)
		return false;
	struct manifest *manifest = get_manifest(&fs->manifests, header->nodeid);
	struct waiting_read read = {.command = command, .header = *header, .in = *in};
	manifest->is_forgotten = false;
	record_access(&manifest->pattern, in);
	if (!try_read(fs, manifest, read))
		return false;
	fetch_ahead(fs, manifest, get_reader(&read));
	return true;
}

static void retry_waiting_reads(struct remote_fs *fs, struct manifest *manifest)
{
	struct waiting_read *read = manifest->waiting_reads;
	manifest->waiting_reads = NULL;
	for (struct waiting_read *next; read != NULL; read = next) {
		next = read->next;
		if (try_read(fs, manifest, *read))
			fetch_ahead(fs, manifest, get_reader(read));
		else
			send_or_defer_request(fs, &read->header, read->command);
		free(read);
	}
}

static bool is_well_formed(const struct message *message, const struct file_blocks *body)
{
	if (message->length <= sizeof *body)
		return false;
	size_t length = message->length - sizeof *body;
	if (message->type == MESSAGE_BLOCK)
		return length == get_block_length(body->file_bytes, body->first_block);
	return length > (size_t)body->count * HASH_BYTES && ((const char *)(body + 1))[length - 1] == '\0';
}

bool receive_blocks(struct remote_fs *fs, const struct message *message, const struct file_blocks *body)
{
	if (!is_well_formed(message, body))
		return false;
	if (has_changed_since(fs, body->nodeid, body->request_count))
		return true;
	struct manifest *manifest = get_manifest(&fs->manifests, body->nodeid);
	manifest->is_unreported |= body->flags & BLOCKS_PUSHED && manifest->blocks == NULL;
	if (message->type == MESSAGE_BLOCK)
		add_block(fs, manifest, body);
	else
		add_hashes(fs, manifest, body);
	uint64_t system_bit = body->flags & BLOCKS_ON_SYSTEM_MOUNT ? SYSTEM_MOUNT_BIT : 0;
	if (body->flags & BLOCKS_LIKELY)
		fetch_pushed_file(fs, manifest, (struct reader){body->command, system_bit});
	retry_waiting_reads(fs, manifest);
	return true;
}

bool try_finish_fetch(struct remote_fs *fs, const struct fuse_out_header *response, size_t length)
{
	if (length < sizeof *response || !(response->unique & FETCH_REQUEST_BIT))
		return false;
	struct manifest *manifest = map_remove(&fs->manifests.by_fetch, response->unique);
	if (manifest == NULL)
		return true;
	struct fetch **link = &manifest->fetches;
	while ((*link)->id != response->unique)
		link = &(*link)->next;
	struct fetch *fetch = *link;
	*link = fetch->next;
	if (response->error != 0 && !(fetch->in.flags & FETCH_SPECULATIVE))
		manifest->bypass_count = BYPASS_COUNT;
	free(fetch);
	retry_waiting_reads(fs, manifest);
	if (manifest->is_forgotten)
		forget_manifest(&fs->manifests, manifest->nodeid);
	return true;
}
