/* Implements sparse copies as sets of fixed-size chunks, each of which is in memory or in the spill file. */
#include "sparse-copy.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "memory.h"

enum { CHUNK_BYTES = 32 * 1024, CAPACITY_BYTES_MIN = 4096, MEMORY_BUDGET_BYTES = 32 * 1024 * 1024 };

struct chunk {
	/* The offset in the copied file. */
	uint64_t offset;
	uint64_t generation;
	/* The content, or NULL if it is in the spill file at `spill_offset`. */
	uint8_t *bytes;
	/* The size of `bytes`. The rest of the chunk is zeros, so that a small file takes little memory. */
	size_t capacity;
	uint64_t spill_offset;
	struct chunk *next_free;
};

static const uint8_t zeros[CHUNK_BYTES];

void copy_store_open(struct copy_store *store, int directory)
{
	struct statvfs disk;
	*store = (struct copy_store){.spill_file =
	                                     openat(directory, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600)};
	/* Use at most a tenth of the free space. */
	if (store->spill_file >= 0 && fstatvfs(store->spill_file, &disk) == 0)
		store->spill_bytes_max = (uint64_t)disk.f_bavail * disk.f_frsize / 10;
}

static size_t length_within_chunk(uint64_t offset, uint64_t length)
{
	return (size_t)MIN(length, CHUNK_BYTES - offset % CHUNK_BYTES);
}

static struct chunk *find_chunk(const struct sparse_copy *copy, uint64_t offset)
{
	return map_get(&copy->chunks, offset / CHUNK_BYTES);
}

static bool read_chunk(const struct copy_store *store, const struct chunk *chunk, size_t at, uint8_t *bytes,
                       size_t length)
{
	if (chunk != NULL && chunk->bytes == NULL)
		return pread(store->spill_file, bytes, length, (off_t)(chunk->spill_offset + at)) ==
		       (ssize_t)length;
	size_t stored = chunk == NULL || at >= chunk->capacity ? 0 : MIN(chunk->capacity - at, length);
	if (stored > 0)
		memcpy(bytes, chunk->bytes + at, stored);
	memset(bytes + stored, 0, length - stored);
	return true;
}

static bool write_chunk(const struct copy_store *store, struct chunk *chunk, size_t at, const uint8_t *bytes,
                        size_t length)
{
	if (chunk->bytes == NULL)
		return pwrite(store->spill_file, bytes, length, (off_t)(chunk->spill_offset + at)) ==
		       (ssize_t)length;
	if (at + length > chunk->capacity)
		return false;
	memcpy(chunk->bytes + at, bytes, length);
	return true;
}

/* Frees a chunk's memory or its place in the spill file. An unused spill file gives its disk space back. */
static void free_chunk(struct copy_store *store, struct chunk *chunk)
{
	if (chunk->bytes != NULL) {
		store->memory_bytes -= chunk->capacity;
		free(chunk->bytes);
		free(chunk);
		return;
	}
	chunk->next_free = store->free_chunks;
	store->free_chunks = chunk;
	store->spill_used_bytes -= CHUNK_BYTES;
	if (store->spill_used_bytes > 0 || ftruncate(store->spill_file, 0) < 0)
		return;
	store->spill_bytes = 0;
	while ((chunk = store->free_chunks) != NULL) {
		store->free_chunks = chunk->next_free;
		free(chunk);
	}
}

/* Returns a chunk in the spill file that holds `content`, or NULL if the disk has no room. */
static struct chunk *spill(struct copy_store *store, const uint8_t *content)
{
	struct chunk *chunk = store->free_chunks;
	if (chunk != NULL) {
		store->free_chunks = chunk->next_free;
	} else if (store->spill_bytes + CHUNK_BYTES <= store->spill_bytes_max) {
		chunk = allocate(1, sizeof *chunk);
		chunk->spill_offset = store->spill_bytes;
		store->spill_bytes += CHUNK_BYTES;
	} else {
		return NULL;
	}
	store->spill_used_bytes += CHUNK_BYTES;
	if (write_chunk(store, chunk, 0, content, CHUNK_BYTES))
		return chunk;
	free_chunk(store, chunk);
	return NULL;
}

/*
 * Returns a new chunk that holds `content`, which is all zeros after `length` bytes. As a last resort, it exceeds the
 * memory budget.
 */
static struct chunk *create_chunk(struct copy_store *store, struct sparse_copy *copy, const uint8_t *content,
                                  size_t length)
{
	bool is_over_budget = is_store_over_budget(store);
	struct chunk *chunk = is_over_budget ? spill(store, content) : NULL;
	if (chunk != NULL)
		return chunk;
	chunk = allocate(1, sizeof *chunk);
	chunk->capacity = length <= CAPACITY_BYTES_MIN ? CAPACITY_BYTES_MIN : CHUNK_BYTES;
	chunk->bytes = copy_bytes(content, chunk->capacity);
	store->memory_bytes += chunk->capacity;
	copy->excess_bytes += is_over_budget ? chunk->capacity : 0;
	return chunk;
}

static void write_within_chunk(struct copy_store *store, struct sparse_copy *copy, uint64_t offset,
                               const uint8_t *bytes, size_t length)
{
	size_t at = offset % CHUNK_BYTES;
	struct chunk *chunk = find_chunk(copy, offset);
	if (chunk == NULL && memcmp(bytes, zeros, length) == 0)
		return;
	/* Overwriting can fail too, beyond the capacity or on a full copy-on-write filesystem. The chunk then moves. */
	if (chunk == NULL || !write_chunk(store, chunk, at, bytes, length)) {
		uint8_t content[CHUNK_BYTES];
		size_t used = chunk == NULL ? at + length : CHUNK_BYTES;
		if (length < CHUNK_BYTES) {
			copy->is_damaged |= !read_chunk(store, chunk, 0, content, CHUNK_BYTES);
			memcpy(content + at, bytes, length);
		}
		if (chunk != NULL)
			free_chunk(store, chunk);
		chunk = create_chunk(store, copy, length < CHUNK_BYTES ? content : bytes, used);
		chunk->offset = offset - at;
		map_put(&copy->chunks, offset / CHUNK_BYTES, chunk);
	}
	chunk->generation = store->generation;
}

void copy_write(struct copy_store *store, struct sparse_copy *copy, uint64_t offset, const uint8_t *bytes,
                size_t length)
{
	for (size_t done = 0, step; done < length; done += step) {
		step = length_within_chunk(offset + done, length - done);
		write_within_chunk(store, copy, offset + done, bytes + done, step);
	}
}

bool copy_read(const struct copy_store *store, const struct sparse_copy *copy, uint64_t offset,
               uint8_t *bytes, size_t length)
{
	for (size_t done = 0, step; done < length; done += step) {
		uint64_t at = offset + done;
		step = length_within_chunk(at, length - done);
		if (!read_chunk(store, find_chunk(copy, at), at % CHUNK_BYTES, bytes + done, step))
			return false;
	}
	return !copy->is_damaged;
}

static void zero_within_chunk(struct copy_store *store, struct sparse_copy *copy, uint64_t offset,
                              uint64_t end)
{
	size_t length = length_within_chunk(offset, end - offset);
	struct chunk *chunk = find_chunk(copy, offset);
	if (chunk != NULL && length == CHUNK_BYTES) {
		map_remove(&copy->chunks, offset / CHUNK_BYTES);
		free_chunk(store, chunk);
	} else {
		write_within_chunk(store, copy, offset, zeros, length);
	}
}

/* Returns the copy's chunks as an array that ends with NULL, so that the caller can remove some of them. */
static struct chunk **list_chunks(const struct sparse_copy *copy)
{
	struct chunk **chunks = allocate(copy->chunks.count + 1, sizeof *chunks);
	for (size_t i = 0, cursor = 0; i < copy->chunks.count; i += 1)
		chunks[i] = map_next(&copy->chunks, &cursor);
	return chunks;
}

void copy_zero(struct copy_store *store, struct sparse_copy *copy, uint64_t start, uint64_t end)
{
	/* Visit either each position in the range or each chunk, whichever are fewer. */
	if ((end - start) / CHUNK_BYTES <= copy->chunks.count) {
		for (uint64_t at = start; at < end; at += length_within_chunk(at, end - at))
			zero_within_chunk(store, copy, at, end);
		return;
	}
	struct chunk **chunks = list_chunks(copy);
	for (struct chunk **each = chunks; *each != NULL; each += 1)
		if ((*each)->offset + CHUNK_BYTES > start && (*each)->offset < end)
			zero_within_chunk(store, copy, MAX((*each)->offset, start), end);
	free(chunks);
}

void copy_drop_older(struct copy_store *store, struct sparse_copy *copy, uint64_t generation)
{
	struct chunk **chunks = list_chunks(copy);
	for (struct chunk **each = chunks; *each != NULL; each += 1)
		if ((*each)->generation < generation)
			zero_within_chunk(store, copy, (*each)->offset, UINT64_MAX);
	free(chunks);
	if (copy->chunks.count == 0)
		map_clear(&copy->chunks);
}

uint64_t copy_find_data(const struct sparse_copy *copy, uint64_t offset)
{
	/* As in copy_zero, a long hole costs no more than visiting each chunk. */
	for (size_t i = 0; i <= copy->chunks.count;
	     i += 1, offset += length_within_chunk(offset, CHUNK_BYTES))
		if (find_chunk(copy, offset) != NULL)
			return offset;
	uint64_t found = UINT64_MAX;
	MAP_FOR_EACH (const struct chunk, each, &copy->chunks)
		if (each->offset >= offset && each->offset < found)
			found = each->offset;
	return found;
}

bool is_store_over_budget(const struct copy_store *store)
{
	return store->memory_bytes >= MEMORY_BUDGET_BYTES;
}

bool is_store_full(const struct copy_store *store)
{
	return store->memory_bytes >= MEMORY_BUDGET_BYTES + CHUNK_BYTES;
}
