/*
 * An index that finds the "original" of a copy by its modification time and mode, on any filesystem. It exists
 * only if the remote user namespace has a single ID (see owner-changes.c). All functions are thread-safe.
 */
#ifndef DSH_ORIGINALS_H
#define DSH_ORIGINALS_H

#include <pthread.h>
#include <stdbool.h>
#include <sys/stat.h>

#include "map.h"

/* A file's real owner, group and permission bits. */
struct ownership {
	uint32_t user;
	uint32_t group;
	uint32_t mode;
};

/* The index. Initialize `lock`, and zero the rest. */
struct originals {
	pthread_mutex_t lock;
	/* Lists of struct original. */
	struct map by_key;
};

/* One file's entries in the index: without and with its name. A zeroed struct has none. */
struct original_entries {
	struct originals *index;
	struct original *by_time;
	struct original *by_name;
};

/* The result of originals_find. */
enum original_match { ORIGINAL_NONE, ORIGINAL_FOUND, ORIGINAL_AMBIGUOUS };

/* Returns the ownership in a file's status. */
struct ownership get_ownership(const struct statx *status);
/* Indexes a file that the remote kernel sees with the mode `shown_mode`, replacing its earlier `entries`. */
void originals_put(struct originals *index, struct original_entries *entries, const struct statx *status,
                   uint32_t shown_mode, const char *name);
/* Removes a file's entries, if it has any. */
void originals_remove(struct original_entries *entries);
/*
 * Finds the ownership of the files that were shown with the same modification time and mode as `copy`. If they
 * disagree, prefers the longest name that is part of `name`, as `a` is of `a.gz`. With `may_be_rounded`, such a
 * name also matches if only the seconds are equal.
 */
enum original_match originals_find(struct originals *index, const struct statx *copy, const char *name,
                                   bool may_be_rounded, struct ownership *found);

#endif
