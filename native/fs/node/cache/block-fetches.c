/*
 * Decides which hashes and blocks to request. Asking for the hashes first costs a round trip if the node then lacks
 * the blocks, and asking for both costs the transfer if it has them. So the latest outcome decides.
 */
#include "block-fetches.h"

#include <stdlib.h>
#include <sys/param.h>

#include "memory.h"

enum {
	/* The hashes that a READ asks for. They cover most libraries, and take the file server 2 ms. */
	WINDOW_BLOCKS = 16,
	/* The size up to which a file's content is requested with its hashes, if there is no outcome to go by. */
	GUESSED_BYTES_MAX = 2 * BLOCK_BYTES,
	/* The size up to which a pushed file's missing blocks are requested at once. */
	PUSHED_BLOCKS_MAX = 8,
	/* How far ahead of a sequential reader to request: a multiple of what it has read, up to a limit. */
	HASHES_AHEAD_FACTOR = 8,
	HASHES_AHEAD_MAX = 768,
	/*
	 * How far ahead to request content, in the same way. The limit is twice what a link of 1 Gbit/s carries in 30
	 * ms.
	 */
	CONTENT_AHEAD_FACTOR = 2,
	CONTENT_AHEAD_MAX = 64,
	CONTENT_AHEAD_REDUCED = 8,
};

/*
 * Returns where the reader's latest outcome is kept. Each command starts without an outcome, because on a warm mount
 * it reads only what is new or has changed.
 */
enum outcome *find_outcome(struct manifests *manifests, struct reader reader)
{
	const size_t count = sizeof manifests->command_outcomes / sizeof manifests->command_outcomes[0];
	struct command_outcome *latest = &manifests->command_outcomes[reader.command % count];
	if (reader.system_bit != 0)
		return &manifests->system_outcome;
	if (latest->command != reader.command)
		*latest = (struct command_outcome){reader.command, OUTCOME_NONE};
	return &latest->outcome;
}

bool is_being_fetched(const struct manifest *manifest, uint64_t index)
{
	bool is_hashed = find_block(manifest, index) != NULL;
	for (const struct fetch *each = manifest->fetches; each != NULL; each = each->next) {
		const struct fetch_in *in = &each->in;
		uint32_t content_count = manifest->file_bytes <= in->file_bytes_max ? in->content_count : 0;
		if (index - in->first_block < (is_hashed ? content_count : in->hash_count))
			return true;
	}
	return false;
}

static void start_fetch(struct manifests *manifests, struct manifest *manifest, struct reader reader,
                        struct fetch_in in)
{
	struct fetch *fetch = allocate(1, sizeof *fetch);
	uint64_t id = FETCH_REQUEST_BIT | reader.system_bit | ++manifests->fetch_count;
	*fetch = (struct fetch){manifest->fetches, id, in};
	manifest->fetches = fetch;
	map_put(&manifests->by_fetch, id, manifest);
	struct fuse_in_header header = {.len = sizeof header + sizeof in,
	                                .opcode = OPCODE_FETCH,
	                                .unique = id,
	                                .nodeid = manifest->nodeid,
	                                .pid = reader.command};
	send_own_request(manifests->server, &header, &in);
}

static bool is_unrequested(const struct manifest *manifest, uint64_t index)
{
	return find_block(manifest, index) == NULL && !is_being_fetched(manifest, index);
}

/* Requests the hashes that are still unknown, from `first` up to `end`. */
static void fetch_hashes(struct manifests *manifests, struct manifest *manifest, struct reader reader,
                         uint64_t first, uint64_t end)
{
	for (uint64_t index = first; index <= end; index += 1) {
		if (index < end && is_unrequested(manifest, index))
			continue;
		if (first < index)
			start_fetch(manifests, manifest, reader,
			            (struct fetch_in){first, (uint32_t)(index - first), 0, 0, FETCH_AHEAD});
		first = index + 1;
	}
}

/* Requests the blocks that the node lacks, from `first` up to `end` or an unknown hash. Returns where it stopped. */
static uint64_t fetch_content(struct manifests *manifests, struct manifest *manifest, struct reader reader,
                              uint64_t first, uint64_t end, uint64_t flags)
{
	for (uint64_t index = first;; index += 1) {
		struct block *block = index < end ? find_block(manifest, index) : NULL;
		if (block != NULL && !is_being_fetched(manifest, index) &&
		    !load_block(manifests, manifest, block))
			continue;
		if (first < index)
			start_fetch(
				manifests, manifest, reader,
				(struct fetch_in){first, 0, (uint32_t)(index - first), UINT64_MAX, flags});
		if (block == NULL)
			return index;
		first = index + 1;
	}
}

/* Returns the size up to which the file's content is requested with its hashes. */
static uint64_t guess_file_bytes_max(struct manifests *manifests, const struct manifest *manifest,
                                     struct reader reader)
{
	enum outcome outcome =
		manifest->outcome != OUTCOME_NONE ? manifest->outcome : *find_outcome(manifests, reader);
	/* Most nodes have the same system software. */
	if (outcome == OUTCOME_NONE && reader.system_bit == 0)
		return GUESSED_BYTES_MAX;
	return outcome == OUTCOME_MISS ? UINT64_MAX : 0;
}

/* Returns true if hashes that no READ needs yet may be requested. They pay off only if they stay. */
static bool may_prefetch_hashes(const struct manifests *manifests, const struct manifest *manifest)
{
	return has_room_for_hashes(manifests) && !manifest->is_short_lived;
}

/* Requests unknown hashes, and the content up to `end` too if the node probably lacks it. */
static void fetch_window(struct manifests *manifests, struct manifest *manifest, struct reader reader,
                         uint64_t first, uint64_t end)
{
	uint64_t file_bytes_max = guess_file_bytes_max(manifests, manifest, reader);
	uint64_t block_count = count_file_blocks(manifest->file_bytes);
	bool is_first = !manifest->has_size, expects_hits = file_bytes_max != UINT64_MAX;
	bool may_prefetch = may_prefetch_hashes(manifests, manifest);
	uint64_t window = may_prefetch ? WINDOW_BLOCKS : GUESSED_BYTES_MAX / BLOCK_BYTES;
	bool is_whole = may_prefetch && !is_first && expects_hits &&
	                block_count <= ++manifest->pattern.window_count * WHOLE_FILE_BLOCKS &&
	                block_count <= FETCH_BLOCKS_MAX;
	uint64_t limit = is_whole ? block_count : first + (is_first || expects_hits ? window : 0);
	uint64_t hashed_end = end;
	while (hashed_end < limit && is_unrequested(manifest, hashed_end))
		hashed_end += 1;
	/* A file that is small enough for a guess is requested entirely. */
	if (is_first && file_bytes_max == GUESSED_BYTES_MAX)
		end = MAX(end, GUESSED_BYTES_MAX / BLOCK_BYTES);
	start_fetch(manifests, manifest, reader,
	            (struct fetch_in){first, (uint32_t)(hashed_end - first), (uint32_t)(end - first),
	                              file_bytes_max, 0});
	if (is_whole)
		fetch_hashes(manifests, manifest, reader, 0, block_count);
}

void fetch_on_demand(struct manifests *manifests, struct manifest *manifest, struct reader reader,
                     uint64_t first, uint64_t end)
{
	struct access_pattern *pattern = &manifest->pattern;
	pattern->has_lost_block |=
		pattern->run_bytes > CONTENT_AHEAD_REDUCED * BLOCK_BYTES && first < pattern->streamed_end;
	if (find_block(manifest, first) == NULL)
		fetch_window(manifests, manifest, reader, first, end);
	else
		fetch_content(manifests, manifest, reader, first, end, 0);
}

void fetch_ahead(struct manifests *manifests, struct manifest *manifest, struct reader reader)
{
	struct access_pattern *pattern = &manifest->pattern;
	if (!manifest->has_size || manifest->bypass_count > 0 || pattern->run_bytes < BLOCK_BYTES)
		return;
	uint64_t position = count_file_blocks(pattern->next_offset);
	uint64_t factor =
		may_prefetch_hashes(manifests, manifest) ? HASHES_AHEAD_FACTOR : CONTENT_AHEAD_FACTOR;
	uint64_t ahead = MIN(factor * pattern->run_bytes / BLOCK_BYTES, HASHES_AHEAD_MAX);
	/* The windows are refilled in batches, so that there are few requests. */
	pattern->hashed_end = MAX(pattern->hashed_end, position);
	while (pattern->hashed_end < position + ahead / 3 && !is_unrequested(manifest, pattern->hashed_end))
		pattern->hashed_end += 1;
	if (pattern->hashed_end < position + ahead / 3)
		fetch_hashes(manifests, manifest, reader, pattern->hashed_end,
		             MIN(position + ahead, count_file_blocks(manifest->file_bytes)));
	ahead = MIN(CONTENT_AHEAD_FACTOR * pattern->run_bytes / BLOCK_BYTES,
	            pattern->has_lost_block ? CONTENT_AHEAD_REDUCED : CONTENT_AHEAD_MAX);
	if (pattern->streamed_end <= position + ahead - ahead / 4)
		pattern->streamed_end =
			fetch_content(manifests, manifest, reader, MAX(pattern->streamed_end, position),
		                      position + ahead, FETCH_AHEAD);
}

void fetch_pushed_file(struct manifests *manifests, struct manifest *manifest, struct reader reader)
{
	if (count_file_blocks(manifest->file_bytes) <= PUSHED_BLOCKS_MAX && manifest->is_unreported)
		fetch_content(manifests, manifest, reader, 0, PUSHED_BLOCKS_MAX,
		              FETCH_AHEAD | FETCH_SPECULATIVE);
}

struct manifest *finish_fetch(struct manifests *manifests, const struct fuse_out_header *response)
{
	struct manifest *manifest = map_remove(&manifests->by_fetch, response->unique);
	if (manifest == NULL)
		return NULL;
	struct fetch **link = &manifest->fetches;
	while ((*link)->id != response->unique)
		link = &(*link)->next;
	struct fetch *fetch = *link;
	*link = fetch->next;
	if (response->error != 0 && !(fetch->in.flags & FETCH_SPECULATIVE))
		manifest->bypass_count = BYPASS_COUNT;
	free(fetch);
	return manifest;
}
