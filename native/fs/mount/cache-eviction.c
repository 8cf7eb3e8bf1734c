/* Bounds what a node keeps. Files that were not used for the longest time go first. */
#include <dirent.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "memory.h"
#include "disk-cache.h"

/* At most this, and a tenth of what would be free without it. */
static const int64_t bytes_max = INT64_C(20) << 30;
enum { UNUSED_SECONDS_MAX = 30 * 24 * 3600 };

struct kept {
	time_t used;
	int64_t bytes;
	char name[40];
};

static int64_t limit(int directory, int64_t used)
{
	struct statvfs disk;
	if (directory < 0 || fstatvfs(directory, &disk) < 0)
		return 0;
	int64_t share = ((int64_t)(disk.f_bavail * disk.f_frsize) + used) / 10;
	return share < bytes_max ? share : bytes_max;
}

static struct kept *list(int directory, size_t *count, int64_t *used)
{
	struct kept *all = NULL;
	struct stat status;
	int copy = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *files = copy < 0 ? NULL : fdopendir(copy);
	for (const struct dirent *each; files != NULL && (each = readdir(files)) != NULL;) {
		if (strlen(each->d_name) >= sizeof all->name ||
		    fstatat(directory, each->d_name, &status, AT_SYMLINK_NOFOLLOW) < 0 ||
		    !S_ISREG(status.st_mode))
			continue;
		/* Twice as much room at 0, 1, 3, 7... */
		if ((*count & (*count + 1)) == 0)
			all = reallocate(all, 2 * *count + 2, sizeof *all);
		struct kept *kept = &all[(*count)++];
		*kept = (struct kept){status.st_mtime, status.st_blocks * 512, ""};
		strcpy(kept->name, each->d_name);
		*used += kept->bytes;
	}
	if (files != NULL)
		closedir(files);
	return all;
}

static int compare(const void *one, const void *other)
{
	const struct kept *first = one, *second = other;
	return (first->used > second->used) - (first->used < second->used);
}

/* Other views of this user on this node may do the same meanwhile. */
static void *make_room(void *argument)
{
	struct store *store = argument;
	size_t count = 0;
	int64_t used = 0;
	struct kept *all = list(store->directory, &count, &used);
	int64_t most = limit(store->directory, used);
	time_t oldest = time(NULL) - UNUSED_SECONDS_MAX;
	if (count > 0)
		qsort(all, count, sizeof *all, compare);
	for (size_t i = 0; i < count && (used > most - most / 4 || all[i].used < oldest); i += 1)
		if (unlinkat(store->directory, all[i].name, 0) == 0)
			used -= all[i].bytes;
	free(all);
	store->room = most / 4;
	store->room_low = most / 8;
	store->is_making_room = false;
	return NULL;
}

void store_open_room(struct store *store)
{
	/* The first writes look for what is old. */
	store->room_low = limit(store->directory, 0) / 8;
	store->room = store->room_low;
}

bool store_has_room(struct store *store, size_t length)
{
	pthread_t thread;
	bool has_room = (store->room -= (int64_t)length) > 0;
	if (store->room < store->room_low && !atomic_exchange(&store->is_making_room, true) &&
	    pthread_create(&thread, NULL, make_room, store) == 0)
		pthread_detach(thread);
	return has_room;
}
