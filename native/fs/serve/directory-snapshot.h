/*
 * The entries of a directory as they were last read, each with a cookie: the offset at which a reader resumes.
 *
 * All readers of a directory share one snapshot, and each new reader refreshes it. A name keeps its cookie across
 * refreshes, so a reader in progress neither skips nor repeats an entry. The caller's own `d_off` values would not do:
 * on overlayfs, FUSE and older tmpfs they are valid only for one open directory.
 */
#ifndef DSH_SNAPSHOT_H
#define DSH_SNAPSHOT_H

#include <dirent.h>
#include <stddef.h>
#include <stdint.h>

#include "buffer.h"

struct snapshot_entry {
	uint64_t inode;
	uint64_t cookie;
	uint32_t type;
	/* Its offset in `names`. */
	uint32_t name;
};

struct snapshot {
	/* Sorted by cookie. */
	struct snapshot_entry *entries;
	size_t count;
	struct buffer names;
};

/* Appends an entry without a cookie. Call snapshot_replace after the last one. */
void snapshot_add(struct snapshot *snapshot, const struct dirent *found);
/* Assigns cookies to `fresh`, keeping those that its names have in `current`, and moves it into `current`. */
void snapshot_replace(struct snapshot *current, struct snapshot *fresh);
/* Returns the index of the first entry after `cookie`, or `count` if there is none. Cookie 0 precedes all entries. */
size_t snapshot_seek(const struct snapshot *snapshot, uint64_t cookie);
const char *snapshot_name(const struct snapshot *snapshot, const struct snapshot_entry *entry);
void snapshot_free(struct snapshot *snapshot);

#endif
