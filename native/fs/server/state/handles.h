/*
 * The files that remote processes have open for writing. Files that are only read have no handle, because the
 * remote node opens them without a round trip.
 */
#ifndef DSH_SERVER_HANDLES_H
#define DSH_SERVER_HANDLES_H

#include "server/commands/commands.h"

/* A filesystem's struct handle for each handle ID, and where their eviction continues. */
struct handle_table {
	struct map by_id;
	size_t eviction_cursor;
};

/* Adds a handle, which takes ownership of `descriptor`. The ID must not be in use. */
struct handle *add_handle(struct filesystem *fs, uint64_t id, struct inode *inode, struct command *command,
                          int descriptor, int flags);
/* Returns the inode's handle with this ID, or NULL. */
struct handle *find_handle(const struct handle_table *handles, const struct inode *inode, uint64_t id);
/* Returns the handle's descriptor, reopening the file after an eviction, or -1 with errno set. */
int get_handle_descriptor(struct filesystem *fs, struct handle *handle);
/* Makes a network filesystem write the handle's data back, as close(2) would, and records any failure. */
void flush_handle(struct filesystem *fs, struct handle *handle);
/* Tells the agent that the handle's command did not get to close this file. Only the first few are reported. */
void report_open_file(struct filesystem *fs, const struct handle *handle);
/* Closes and frees a handle. */
void remove_handle(struct filesystem *fs, struct handle *handle);
/*
 * Closes handles while descriptors are short. Call it between requests, after evict_descriptors. Handles come
 * last, because a file cannot be reopened if a local process has renamed it, as log rotation does.
 */
void evict_handles(struct filesystem *fs);
/* Takes the handles away from fenced commands, and closes their files unless the fence keeps them. */
void release_fenced_handles(struct filesystem *fs);

#endif
