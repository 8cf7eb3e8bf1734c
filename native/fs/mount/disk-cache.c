/*
 * Implements the disk cache. Each cache file is named after a hash of the forwarded file's path. A "candidate"
 * is content on this node that may match a forwarded file (see disk-cache.h).
 */
#include "disk-cache.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "memory.h"
#include "private-directory.h"

enum {
	CACHE_FILE_NAME_BYTES = 33,
	/* Space reserved in front of a candidate for the headers of the response. */
	HEADER_BYTES_MAX = 64,
	/* The resolution of a cache file's last-use time, which is stored as its mtime. */
	LAST_USE_RESOLUTION_SECONDS = 3600,
};

/* A request whose response has not arrived yet. */
struct cache_request {
	struct fuse_in_header header;
	/* The range being read. Size 0 means the whole file, which must not exceed PREFETCH_BYTES_MAX. */
	struct fuse_read_in range;
	/*
	 * A buffer with HEADER_BYTES_MAX spare bytes followed by the candidate for the range. NULL if there is
	 * no candidate.
	 */
	uint8_t *candidate;
	size_t candidate_length;
	char path[];
};

void disk_cache_open(struct disk_cache *cache, const struct map *hints)
{
	struct private_directory private_directory;
	cache->hints = hints;
	cache->root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	/*
	 * Opening the cache directory fails if the disk is full, or if another user has already created a
	 * directory at its path. The node then runs without a disk cache.
	 */
	cache->directory =
		open_private_directory(&private_directory, PRIVATE_PERSISTENT, "files", PRIVATE_CREATE);
	disk_cache_init_budget(cache);
}

static const char *cache_file_name(const char *path, char name[CACHE_FILE_NAME_BYTES])
{
	uint8_t hash[HASH_BYTES];
	hash_bytes(path, strlen(path), hash);
	for (size_t i = 0; i < CACHE_FILE_NAME_BYTES / 2; i += 1)
		snprintf(name + 2 * i, 3, "%02x", hash[i]);
	return name;
}

/*
 * Opens this node's own file at `path`. Path resolution stays on the root filesystem, because a hung network
 * filesystem would block access to all forwarded files. Symlinks must not lead into the FUSE mounts either,
 * because this thread serves them and would deadlock.
 */
static int open_node_file(const struct disk_cache *cache, const char *path)
{
	const struct {
		uint64_t flags, mode, resolve;
	} how = {O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0, 0x01 /* NO_XDEV */ | 0x10 /* IN_ROOT */};
	/* The system call number is spelled out because headers before Linux 5.6 lack it. */
	const long openat2 = 437;
	return (int)syscall(openat2, cache->root, path, &how, sizeof how);
}

static int open_candidate(const struct disk_cache *cache, const char *path)
{
	char name[CACHE_FILE_NAME_BYTES];
	struct stat status;
	int file = openat(cache->directory, cache_file_name(path, name),
	                  O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (file < 0)
		return open_node_file(cache, path);
	/* Refresh the last-use time, because the least recently used files are evicted first. */
	if (fstat(file, &status) == 0 && status.st_mtime + LAST_USE_RESOLUTION_SECONDS < time(NULL))
		futimens(file, NULL);
	return file;
}

/* Reads a candidate into a new buffer, at offset HEADER_BYTES_MAX. Returns NULL if there is no candidate. */
static uint8_t *read_candidate(const struct disk_cache *cache, const char *path,
                               const struct fuse_read_in *range, size_t *length)
{
	struct stat status;
	uint8_t *candidate = NULL;
	off_t offset = (off_t)range->offset;
	int file = open_candidate(cache, path);
	/* A cache file has holes where the forwarded file was never read. */
	if (file >= 0 && fstat(file, &status) == 0 && S_ISREG(status.st_mode) &&
	    (range->size > 0 || status.st_size <= PREFETCH_BYTES_MAX) &&
	    lseek(file, offset, SEEK_DATA) == offset) {
		size_t size = range->size > 0 ? range->size : (size_t)status.st_size;
		candidate = reallocate(NULL, HEADER_BYTES_MAX + size, 1);
		ssize_t read_length = pread(file, candidate + HEADER_BYTES_MAX, size, offset);
		*length = read_length > 0 ? (size_t)read_length : 0;
	}
	if (file >= 0)
		close(file);
	return candidate;
}

/*
 * Returns true if the response may carry file content. The response to a READ always does. For a LOOKUP, the
 * file server prefetches content only after some file in the same directory has been read. To predict that,
 * this function also sets `has_read_file` on the parent directory for each READ.
 */
static bool expects_content(const struct disk_cache *cache, const struct fuse_in_header *header)
{
	/* For a READ, `entry` describes the file. For a LOOKUP, it describes the directory being searched. */
	const struct path_entry *entry = map_get(&cache->paths, header->nodeid);
	struct path_entry *parent = entry == NULL ? NULL : map_get(&cache->paths, entry->directory);
	if (header->opcode == FUSE_READ && parent != NULL)
		parent->has_read_file = true;
	return header->opcode == FUSE_READ ||
	       (header->opcode == FUSE_LOOKUP && entry != NULL && entry->has_read_file);
}

size_t disk_cache_begin_request(struct disk_cache *cache, const struct fuse_in_header *header,
                                uint8_t hash[HASH_BYTES])
{
	char path[PATH_MAX];
	const char *name = header->opcode == FUSE_LOOKUP ? (const char *)(header + 1) : NULL;
	if (header->opcode == FUSE_MKDIR)
		name = (const char *)(header + 1) + sizeof(struct fuse_mkdir_in);
	if ((name == NULL && header->opcode != FUSE_READ && header->opcode != FUSE_READDIRPLUS) ||
	    !path_table_resolve(&cache->paths, header->nodeid, name, path))
		return 0;
	struct cache_request *pending_request = allocate(1, sizeof *pending_request + strlen(path) + 1);
	pending_request->header = *header;
	strcpy(pending_request->path, path);
	if (header->opcode == FUSE_READ)
		pending_request->range = *(const struct fuse_read_in *)(header + 1);
	map_put(&cache->pending_requests, header->unique, pending_request);
	if (expects_content(cache, header))
		pending_request->candidate = read_candidate(cache, path, &pending_request->range,
		                                            &pending_request->candidate_length);
	if (pending_request->candidate_length == 0)
		return 0;
	hash_bytes(pending_request->candidate + HEADER_BYTES_MAX, pending_request->candidate_length, hash);
	return HASH_BYTES;
}

static void remove_pending_request(struct disk_cache *cache, struct cache_request *pending_request)
{
	map_put(&cache->pending_requests, pending_request->header.unique, NULL);
	free(pending_request->candidate);
	free(pending_request);
}

/*
 * Writes content to the cache. A failed or reordered write only causes a later cache miss, so it is not
 * reported.
 */
static void write_cache_file(struct disk_cache *cache, const char *path, const struct fuse_read_in *range,
                             const void *bytes, size_t length)
{
	char name[CACHE_FILE_NAME_BYTES];
	if (length == 0 || !disk_cache_reserve(cache, length))
		return;
	int flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
	int file = openat(cache->directory, cache_file_name(path, name), flags, 0600);
	if (file < 0)
		return;
	bool is_eof = range->size == 0 || length < range->size;
	if (pwrite(file, bytes, length, (off_t)range->offset) < 0 ||
	    (is_eof && ftruncate(file, (off_t)(range->offset + length)) < 0))
		unlinkat(cache->directory, name, 0);
	close(file);
}

/*
 * Returns true if a file must stay off the disk. Also removes what was cached while its mode was less strict. The
 * file server never prefetches such a file, so only the response to a READ can contain it.
 */
static bool evict_if_private(const struct disk_cache *cache, uint64_t nodeid, const char *path)
{
	char name[CACHE_FILE_NAME_BYTES];
	if (((uintptr_t)map_get(cache->hints, nodeid) & HINT_PRIVATE) == 0)
		return false;
	unlinkat(cache->directory, cache_file_name(path, name), 0);
	return true;
}

void disk_cache_record_response(struct disk_cache *cache, const struct fuse_out_header *response,
                                size_t length)
{
	struct cache_request *pending_request =
		length < sizeof *response ? NULL : map_get(&cache->pending_requests, response->unique);
	if (pending_request == NULL)
		return;
	const uint8_t *body = (const uint8_t *)(response + 1);
	length -= sizeof *response;
	if (response->error == FUSE_NOTIFY_STORE) {
		size_t offset = sizeof(struct fuse_notify_store_out);
		write_cache_file(cache, pending_request->path, &pending_request->range, body + offset,
		                 length > offset ? length - offset : 0);
		/*
		 * This message held only prefetched content. The request stays pending, because the response to
		 * the LOOKUP follows.
		 */
		return;
	}
	uint64_t nodeid = pending_request->header.nodeid;
	if (response->error == 0 && pending_request->header.opcode == FUSE_READ) {
		if (!evict_if_private(cache, nodeid, pending_request->path))
			write_cache_file(cache, pending_request->path, &pending_request->range, body, length);
	} else if (response->error == 0 && pending_request->header.opcode == FUSE_READDIRPLUS) {
		path_table_add_listing(&cache->paths, nodeid, body, length);
	} else if (response->error == 0 && length >= sizeof(struct fuse_entry_out)) {
		const struct fuse_entry_out *found = (const void *)body;
		const char *name = strrchr(pending_request->path, '/') + 1;
		path_table_add(&cache->paths, found->nodeid, nodeid, name, strlen(name));
	}
	remove_pending_request(cache, pending_request);
}

const void *disk_cache_rebuild_response(struct disk_cache *cache, const void *header, size_t *length)
{
	const struct fuse_out_header *response = header;
	struct cache_request *pending_request =
		*length < sizeof *response ? NULL : map_get(&cache->pending_requests, response->unique);
	if (pending_request == NULL || pending_request->candidate_length == 0 || *length > HEADER_BYTES_MAX)
		return NULL;
	uint8_t *completed = pending_request->candidate + HEADER_BYTES_MAX - *length;
	memcpy(completed, header, *length);
	*length += pending_request->candidate_length;
	if (pending_request->header.opcode == FUSE_READ) {
		evict_if_private(cache, pending_request->header.nodeid, pending_request->path);
		free(cache->last_result);
		cache->last_result = pending_request->candidate;
		pending_request->candidate = NULL;
		remove_pending_request(cache, pending_request);
	}
	return completed;
}

void disk_cache_put(struct disk_cache *cache, uint64_t nodeid, const void *content, size_t length)
{
	char path[PATH_MAX];
	if (path_table_resolve(&cache->paths, nodeid, NULL, path))
		write_cache_file(cache, path, &(struct fuse_read_in){0}, content, length);
}

const void *disk_cache_find(struct disk_cache *cache, uint64_t nodeid, const uint8_t hash[HASH_BYTES],
                            size_t *length)
{
	char path[PATH_MAX];
	uint8_t actual[HASH_BYTES];
	free(cache->last_result);
	cache->last_result = NULL;
	if (!path_table_resolve(&cache->paths, nodeid, NULL, path))
		return NULL;
	uint8_t *candidate = read_candidate(cache, path, &(struct fuse_read_in){0}, length);
	cache->last_result = candidate;
	if (candidate == NULL)
		return NULL;
	hash_bytes(candidate + HEADER_BYTES_MAX, *length, actual);
	return memcmp(actual, hash, sizeof actual) == 0 ? candidate + HEADER_BYTES_MAX : NULL;
}
