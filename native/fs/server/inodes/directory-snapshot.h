/*
 * A directory's entries as they were last read, each with a cookie: the offset at which a reader resumes.
 *
 * All readers of a directory share one snapshot, and each new reader refreshes it. A name retains its cookie
 * across refreshes, so a reader in progress neither skips nor repeats an entry. The `d_off` values from
 * readdir(3) cannot serve as cookies, because on overlayfs, FUSE and older tmpfs they are valid only for the
 * descriptor that returned them.
 */
#ifndef DSH_DIRECTORY_SNAPSHOT_H
#define DSH_DIRECTORY_SNAPSHOT_H

#include <dirent.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "buffer.h"

/* One directory entry. `inode_number` and `type` are the `d_ino` and `d_type` from readdir(3). */
struct snapshot_entry {
	uint64_t inode_number;
	uint64_t cookie;
	uint32_t type;
	/* The offset of the name in the snapshot's `names`. */
	uint32_t name_offset;
};

/* A directory listing. A zeroed struct is an empty one. */
struct snapshot {
	/* The entries, sorted by cookie. */
	struct snapshot_entry *entries;
	size_t count;
	struct buffer names;
};

/* Appends an entry without a cookie. Call snapshot_replace after the last one. */
void snapshot_add(struct snapshot *snapshot, const struct dirent *found);
/*
 * Assigns cookies to `fresh`, and replaces `current` with `fresh`. A name that is also in `current` retains its
 * cookie.
 */
void snapshot_replace(struct snapshot *current, struct snapshot *fresh);
/* Returns the index of the first entry after `cookie`, or `count` if there is none. Cookie 0 precedes all entries. */
size_t snapshot_seek(const struct snapshot *snapshot, uint64_t cookie);
/* Returns true if the snapshot has an entry with this name. */
bool snapshot_contains(const struct snapshot *snapshot, const char *name);
/* Returns an entry's name, which the snapshot owns. */
const char *snapshot_name(const struct snapshot *snapshot, const struct snapshot_entry *entry);
/* Frees the snapshot's memory and leaves it empty. */
void snapshot_free(struct snapshot *snapshot);

#endif
