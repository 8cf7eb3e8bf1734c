/*
 * Bounds the size of the disk cache by evicting the least recently used files.
 *
 * Hashes spread the files evenly over the shards, so a few shards are a fair sample of a large cache. An eviction
 * pass reads such a sample, estimates the size of the whole cache from it, and evicts only within it. So the cache
 * needs no index, and the user's other mounts on this node can write and evict at the same time.
 */
#include "cache-eviction.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "memory.h"

enum {
	SHARD_COUNT = 256,
	/* The number of files at which a pass stops reading shards. It gives an estimate within a few percent. */
	SAMPLE_FILES_MIN = 2048,
	/* What a small file takes on most filesystems. The next pass corrects any error. */
	DISK_BLOCK_BYTES = 4096,
	/* The most files in the cache, which keeps a shard small enough to read in a moment. */
	FILES_MAX = 16 * 1000 * 1000,
	/* The number of passes that a process makes while it fills the cache, to notice what others have added. */
	PASSES_PER_FILL = 32,
	/* The time after which an unused cache file is evicted, even if the cache is not full. */
	UNUSED_SECONDS_MAX = 30 * 24 * 3600,
};

/* Shares of the space that would be free without the cache. Even DSH_CACHE_SIZE must not fill the disk. */
static const double default_share = 0.25, share_max = 0.8;
/* The share of its limit to which a full cache is reduced. */
static const double retained_share = 0.875;

struct cache_file {
	time_t last_used;
	int64_t bytes;
	char path[CACHE_PATH_BYTES];
};

/* The files of consecutive shards. `usage` includes the directories. */
struct sample {
	struct cache_file *files;
	size_t file_count;
	unsigned shard_count;
	struct disk_usage usage;
};

static struct disk_usage add_usage(struct disk_usage one, struct disk_usage other)
{
	return (struct disk_usage){one.bytes + other.bytes, one.inodes + other.inodes};
}

static struct disk_usage scale_usage(struct disk_usage usage, double factor)
{
	return (struct disk_usage){(int64_t)((double)usage.bytes * factor),
	                           (int64_t)((double)usage.inodes * factor)};
}

static bool exceeds(struct disk_usage usage, struct disk_usage limit)
{
	return usage.bytes > limit.bytes || usage.inodes > limit.inodes;
}

/* Returns the limit for a cache that now takes `used`, given the current free space. */
static struct disk_usage read_limit(const struct cache_space *space, struct disk_usage used)
{
	struct statvfs disk;
	if (fstatvfs(space->directory, &disk) < 0)
		return (struct disk_usage){0};
	struct disk_usage unused = {(int64_t)(disk.f_bavail * disk.f_frsize),
	                            (int64_t)MIN(disk.f_favail, INT32_MAX)};
	bool is_configured = space->configured_bytes >= 0;
	struct disk_usage limit =
		scale_usage(add_usage(unused, used), is_configured ? share_max : default_share);
	if (is_configured)
		limit.bytes = MIN(limit.bytes, space->configured_bytes);
	/* Some filesystems, such as Btrfs, have no inode limit and report 0. */
	limit.inodes = disk.f_files == 0 ? FILES_MAX : MIN(limit.inodes, FILES_MAX);
	return limit;
}

static DIR *open_listing(int directory, const char *name)
{
	int descriptor = openat(directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return descriptor < 0 ? NULL : fdopendir(descriptor);
}

/* Removes the files beside the shards, which no pass would ever evict. */
static void remove_stray_files(int directory)
{
	DIR *listing = open_listing(directory, ".");
	if (listing == NULL)
		return;
	for (const struct dirent *each; (each = readdir(listing)) != NULL;)
		if (each->d_type != DT_DIR)
			unlinkat(directory, each->d_name, 0);
	closedir(listing);
}

static void add_to_sample(struct sample *sample, int directory, const char *shard, const char *name)
{
	struct cache_file file;
	struct stat status;
	if (snprintf(file.path, sizeof file.path, "%s/%s", shard, name) >= (int)sizeof file.path ||
	    fstatat(directory, file.path, &status, AT_SYMLINK_NOFOLLOW) < 0)
		return;
	file.last_used = status.st_mtime;
	file.bytes = status.st_blocks * 512;
	sample->usage = add_usage(sample->usage, (struct disk_usage){file.bytes, 1});
	if (S_ISDIR(status.st_mode))
		return;
	/* Double the capacity when the count is 0, 1, 3, 7 and so on. */
	if ((sample->file_count & (sample->file_count + 1)) == 0)
		sample->files = reallocate(sample->files, 2 * sample->file_count + 2, sizeof file);
	sample->files[sample->file_count++] = file;
}

static struct sample read_sample(struct cache_space *space)
{
	struct sample sample = {0};
	while (sample.file_count < SAMPLE_FILES_MIN && sample.shard_count < SHARD_COUNT) {
		char shard[SHARD_NAME_LENGTH + 1];
		DIR *listing = open_listing(space->directory, encode_hex(&space->next_shard, 1, shard));
		space->next_shard += 1;
		sample.shard_count += 1;
		if (listing == NULL)
			continue;
		for (const struct dirent *each; (each = readdir(listing)) != NULL;)
			if (strcmp(each->d_name, "..") != 0)
				add_to_sample(&sample, space->directory, shard, each->d_name);
		closedir(listing);
	}
	return sample;
}

static int compare_last_use(const void *one, const void *other)
{
	const struct cache_file *first = one, *second = other;
	return (first->last_used > second->last_used) - (first->last_used < second->last_used);
}

/* Evicts the expired files of a sample, and as many others as `limit` requires. Returns true if there were any. */
static bool evict_files(int directory, struct sample *sample, struct disk_usage limit)
{
	time_t expiry_cutoff = time(NULL) - UNUSED_SECONDS_MAX;
	bool has_evicted = false;
	if (sample->file_count > 0)
		qsort(sample->files, sample->file_count, sizeof *sample->files, compare_last_use);
	for (size_t i = 0; i < sample->file_count; i += 1) {
		struct cache_file *file = &sample->files[i];
		if (!exceeds(sample->usage, limit) && file->last_used >= expiry_cutoff)
			break;
		has_evicted |= unlinkat(directory, file->path, 0) == 0;
		sample->usage = add_usage(sample->usage, (struct disk_usage){-file->bytes, -1});
		/* This removes the shard if it is empty, which matters on a tiny disk. */
		file->path[SHARD_NAME_LENGTH] = '\0';
		unlinkat(directory, file->path, AT_REMOVEDIR);
	}
	return has_evicted;
}

/* Renews the estimate, and evicts if the cache has no room for `block`. Returns true if it has evicted a file. */
static bool run_eviction_pass(struct cache_space *space, struct disk_usage block)
{
	struct sample sample = read_sample(space);
	double sampled_share = (double)sample.shard_count / SHARD_COUNT;
	space->estimated = scale_usage(sample.usage, 1 / sampled_share);
	space->added = (struct disk_usage){0};
	struct disk_usage limit = read_limit(space, space->estimated);
	bool is_full = exceeds(add_usage(space->estimated, block), limit);
	struct disk_usage retained =
		is_full ? scale_usage(limit, sampled_share * retained_share) : sample.usage;
	bool has_evicted = evict_files(space->directory, &sample, retained);
	free(sample.files);
	return has_evicted;
}

/* Returns true if the estimate is recent, and leaves room for the block. */
static bool has_room(const struct cache_space *space, struct disk_usage block)
{
	struct disk_usage used = add_usage(space->estimated, space->added);
	struct disk_usage limit = read_limit(space, used);
	return space->has_estimate && !exceeds(add_usage(used, block), limit) &&
	       !exceeds(scale_usage(space->added, PASSES_PER_FILL), limit);
}

/* Makes passes until one finds nothing to evict. The bound only matters if others write faster than that. */
static void make_room(struct cache_space *space, struct disk_usage block)
{
	if (!space->has_estimate) {
		remove_stray_files(space->directory);
		/* Brief mounts must not all sample the same shards. */
		space->next_shard = (uint8_t)(getpid() + time(NULL));
		space->has_estimate = true;
	}
	for (unsigned i = 0; i < SHARD_COUNT && run_eviction_pass(space, block); i += 1)
		continue;
}

bool disk_cache_reserve(struct cache_space *space, size_t length)
{
	struct disk_usage block = {roundup((int64_t)length, DISK_BLOCK_BYTES), 1};
	if (!has_room(space, block)) {
		/* If the cache is turned off or the disk is full, each block would cause a pass in vain. */
		bool is_empty = space->has_estimate && space->estimated.inodes + space->added.inodes == 0;
		if (!is_empty)
			make_room(space, block);
		if (!has_room(space, block))
			return false;
	}
	space->added = add_usage(space->added, block);
	return true;
}
