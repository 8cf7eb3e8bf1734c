/*
 * Bounds the size of the disk cache by evicting the least recently used files. Each eviction pass grants a
 * "write budget": the number of bytes that this process may add to the cache until the next pass.
 *
 * Small files are charged a minimum size, so that the same budget also bounds the number of files.
 */
#include "cache-eviction.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "memory.h"

/*
 * The size limit of the cache is this many bytes, or a tenth of the disk space that would be free without the
 * cache, whichever is smaller.
 */
static const int64_t bytes_max = INT64_C(20) << 30;
/* The limit on the number of files is this, or a tenth of the free inodes, whichever is smaller. */
enum { FILES_MAX = 250 * 1000 };
/* A cache file that has not been used for this long is evicted even if the cache is not full. */
enum { UNUSED_SECONDS_MAX = 30 * 24 * 3600 };

struct cache_file {
	time_t last_used;
	int64_t bytes;
	char name[CACHE_NAME_LENGTH + 1];
};

/* Returns the size limit and updates the minimum charge, given what the cache currently holds. */
static int64_t update_limits(struct cache_space *space, int64_t used_bytes, size_t file_count)
{
	struct statvfs disk;
	if (fstatvfs(space->directory, &disk) < 0)
		return 0;
	int64_t limit = MIN(((int64_t)(disk.f_bavail * disk.f_frsize) + used_bytes) / 10, bytes_max);
	/* Some filesystems, such as Btrfs, have no inode limit and report 0. */
	int64_t files_limit =
		disk.f_files == 0 ? FILES_MAX : MIN((int64_t)((disk.f_favail + file_count) / 10), FILES_MAX);
	space->charge_min_bytes = limit / (files_limit + 1) + 1;
	return limit;
}

static int64_t charge_for(const struct cache_space *space, int64_t bytes)
{
	int64_t min_bytes = space->charge_min_bytes;
	return bytes > min_bytes ? bytes : min_bytes;
}

static struct cache_file *list_cache_files(int directory, size_t *count, int64_t *used_bytes)
{
	struct cache_file *entries = NULL;
	struct stat status;
	int descriptor = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *listing = descriptor < 0 ? NULL : fdopendir(descriptor);
	for (const struct dirent *each; listing != NULL && (each = readdir(listing)) != NULL;) {
		if (strlen(each->d_name) >= sizeof entries->name ||
		    fstatat(directory, each->d_name, &status, AT_SYMLINK_NOFOLLOW) < 0 ||
		    !S_ISREG(status.st_mode))
			continue;
		/* Double the capacity when the count is 0, 1, 3, 7 and so on. */
		if ((*count & (*count + 1)) == 0)
			entries = reallocate(entries, 2 * *count + 2, sizeof *entries);
		struct cache_file *entry = &entries[(*count)++];
		*entry = (struct cache_file){status.st_mtime, status.st_blocks * 512, ""};
		strcpy(entry->name, each->d_name);
		*used_bytes += entry->bytes;
	}
	if (listing != NULL)
		closedir(listing);
	return entries;
}

static int compare_last_use(const void *one, const void *other)
{
	const struct cache_file *first = one, *second = other;
	return (first->last_used > second->last_used) - (first->last_used < second->last_used);
}

/*
 * Runs one eviction pass. It shrinks the cache to at most three quarters of its size limit, and the last quarter
 * becomes the new write budget. The user's other `dsh-files mount` processes on this node may be evicting
 * concurrently.
 */
static void evict_files(struct cache_space *space)
{
	size_t count = 0;
	int64_t used_bytes = 0;
	struct cache_file *entries = list_cache_files(space->directory, &count, &used_bytes);
	int64_t limit = update_limits(space, used_bytes, count), charged_bytes = 0;
	for (size_t i = 0; i < count; i += 1)
		charged_bytes += charge_for(space, entries[i].bytes);
	time_t expiry_cutoff = time(NULL) - UNUSED_SECONDS_MAX;
	if (count > 0)
		qsort(entries, count, sizeof *entries, compare_last_use);
	for (size_t i = 0;
	     i < count && (charged_bytes > limit - limit / 4 || entries[i].last_used < expiry_cutoff); i += 1)
		if (unlinkat(space->directory, entries[i].name, 0) == 0)
			charged_bytes -= charge_for(space, entries[i].bytes);
	free(entries);
	space->budget_bytes = limit / 4;
}

bool disk_cache_reserve(struct cache_space *space, size_t length)
{
	if (space->budget_bytes <= charge_for(space, (int64_t)length))
		evict_files(space);
	space->budget_bytes -= charge_for(space, (int64_t)length);
	return space->budget_bytes > 0;
}
