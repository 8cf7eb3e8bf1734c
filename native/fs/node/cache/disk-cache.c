/* Loads blocks from the disk cache and from the node's own files, and writes them in a thread. */
#include "disk-cache.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "kernel-abi.h"
#include "memory.h"
#include "private-directory.h"

enum {
	/* The resolution of a cache file's last-use time, which is stored as its mtime. */
	LAST_USE_RESOLUTION_SECONDS = 3600,
	QUEUED_BYTES_MAX = 64 * 1024 * 1024,
	/* How long disk_cache_flush waits for the writer. Requests go unanswered meanwhile. */
	FLUSH_TIMEOUT_MS = 2000,
};

/* A block in the writer's queue. */
struct queued_block {
	bool has_hash;
	uint8_t hash[HASH_BYTES];
	size_t length;
	uint8_t bytes[];
};

void disk_cache_open(struct disk_cache *cache)
{
	struct private_directory private_directory;
	cache->space.configured_bytes = -1;
	cache->root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	/*
	 * Opening the cache directory fails if the disk is full, or if another user has already created a
	 * directory at its path. The node then runs without a disk cache.
	 */
	cache->space.directory =
		open_private_directory(&private_directory, PRIVATE_PERSISTENT, "files", PRIVATE_CREATE);
}

/*
 * Opens the directory of a block's file, or returns -1. A symlink in its place would be resolved in the FUSE
 * mounts, which the main thread serves, and so would deadlock.
 */
static int open_shard(const struct disk_cache *cache, const uint8_t hash[HASH_BYTES])
{
	char name[SHARD_NAME_LENGTH + 1];
	return openat(cache->space.directory, encode_hex(hash, 1, name),
	              O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static const char *format_file_name(const uint8_t hash[HASH_BYTES], char name[CACHE_PATH_BYTES])
{
	return encode_hex(hash + 1, HASH_BYTES - 1, name);
}

static bool read_and_verify(int file, uint64_t offset, const uint8_t hash[HASH_BYTES], void *bytes,
                            size_t length)
{
	uint8_t actual[HASH_BYTES];
	if (pread(file, bytes, length, (off_t)offset) != (ssize_t)length)
		return false;
	hash_bytes(bytes, length, actual);
	return memcmp(actual, hash, sizeof actual) == 0;
}

bool disk_cache_load(const struct disk_cache *cache, const uint8_t hash[HASH_BYTES], void *bytes,
                     size_t length)
{
	char name[CACHE_PATH_BYTES];
	struct stat status;
	int shard = open_shard(cache, hash);
	if (shard < 0)
		return false;
	int file =
		openat(shard, format_file_name(hash, name), O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
	close(shard);
	if (file < 0)
		return false;
	bool is_intact = read_and_verify(file, 0, hash, bytes, length);
	/* Refresh the last-use time, because the least recently used files are evicted first. */
	if (is_intact && fstat(file, &status) == 0 &&
	    status.st_mtime + LAST_USE_RESOLUTION_SECONDS < time(NULL))
		futimens(file, NULL);
	close(file);
	return is_intact;
}

/*
 * Reads a block from the node's own file, and verifies its hash. Path resolution stays on the root filesystem,
 * because a hung network filesystem would block access to all forwarded files. Symlinks must not lead into the FUSE
 * mounts either, because this thread serves them and would deadlock.
 */
bool load_from_node_file(const struct disk_cache *cache, const char *path, uint64_t offset,
                         const uint8_t hash[HASH_BYTES], void *bytes, size_t length)
{
	struct open_how how = {.flags = O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC,
	                       .resolve = RESOLVE_NO_XDEV | RESOLVE_IN_ROOT};
	struct stat status;
	int file = (int)syscall(NR_OPENAT2, cache->root, path, &how, sizeof how);
	if (file < 0)
		return false;
	bool is_equal = fstat(file, &status) == 0 && S_ISREG(status.st_mode) &&
	                read_and_verify(file, offset, hash, bytes, length);
	close(file);
	return is_equal;
}

/* Writes a block to its cache file. A failed write only causes a later cache miss, so it is not reported. */
static void write_cache_file(const struct disk_cache *cache, const uint8_t hash[HASH_BYTES],
                             const void *bytes, size_t length)
{
	char name[CACHE_PATH_BYTES];
	mkdirat(cache->space.directory, encode_hex(hash, 1, name), 0700);
	int shard = open_shard(cache, hash);
	if (shard < 0)
		return;
	/* Whatever has this name may be damaged. */
	unlinkat(shard, format_file_name(hash, name), 0);
	int file = openat(shard, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (file >= 0) {
		if (write(file, bytes, length) != (ssize_t)length)
			unlinkat(shard, name, 0);
		close(file);
	}
	close(shard);
}

static void write_block(void *context, void *data)
{
	struct disk_cache *cache = context;
	struct queued_block *block = data;
	if (disk_cache_reserve(&cache->space, block->length)) {
		if (!block->has_hash)
			hash_bytes(block->bytes, block->length, block->hash);
		write_cache_file(cache, block->hash, block->bytes, block->length);
	}
	cache->queued_bytes -= sizeof *block + block->length;
}

void disk_cache_store(struct disk_cache *cache, const void *bytes, size_t length, const uint8_t *hash)
{
	if (cache->space.directory < 0 || length == 0 || cache->queued_bytes > QUEUED_BYTES_MAX)
		return;
	if (cache->writer_state == WRITER_NOT_STARTED)
		cache->writer_state = task_queue_start(&cache->writer, cache->space.directory)
		                              ? WRITER_RUNNING
		                              : WRITER_FAILED;
	if (cache->writer_state == WRITER_FAILED)
		return;
	struct queued_block *block = reallocate(NULL, 1, sizeof *block + length);
	*block = (struct queued_block){.has_hash = hash != NULL, .length = length};
	if (hash != NULL)
		memcpy(block->hash, hash, HASH_BYTES);
	memcpy(block->bytes, bytes, length);
	cache->queued_bytes += sizeof *block + length;
	task_queue_add(&cache->writer, (struct task){.run = write_block, .context = cache, .data = block});
}

void disk_cache_remove(const struct disk_cache *cache, const uint8_t hash[HASH_BYTES])
{
	char name[CACHE_PATH_BYTES];
	int shard = open_shard(cache, hash);
	if (shard < 0)
		return;
	unlinkat(shard, format_file_name(hash, name), 0);
	close(shard);
}

void disk_cache_flush(struct disk_cache *cache)
{
	if (cache->writer_state == WRITER_RUNNING)
		task_queue_wait_until_idle(&cache->writer, FLUSH_TIMEOUT_MS);
}
