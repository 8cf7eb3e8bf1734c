/* The inotify(7) watches that let the remote kernel cache a file until it changes. */
#ifndef DSH_SERVER_WATCHES_H
#define DSH_SERVER_WATCHES_H

#include "server/commands/commands.h"
#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"
#include "server/runtime/mailbox.h"

/* The watches of one filesystem. */
struct watch_set {
	/* The inode for each watch descriptor. */
	struct map inodes;
	/* The watched files that other processes may have open for writing, keyed by nodeid. */
	struct map suspects;
	/* The number of watches on anything but directories. */
	size_t file_count;
	/* The number of removed watches whose IN_IGNORED may still be in the kernel's queue. */
	size_t removal_count;
	/* When a file with cached content last lost its watch to the budget, or 0. */
	int64_t last_eviction_ms;
	/* The task that drops file watches (coherence/watch-eviction.h), and whether it is queued. */
	worker_function *run_eviction;
	atomic_bool is_evicting;
};

/*
 * Adds an inotify watch for an open inode. The watch of a directory also covers its entries. Returns false if
 * changes cannot be detected, in which case the remote kernel must not cache the inode or its entries.
 */
bool watch_inode(struct filesystem *fs, struct inode *inode);
/* Watches an open file that has only been listed, without reporting opens until watch_inode is called. */
void watch_passively(struct filesystem *fs, struct inode *inode);
/* Watches an open file if it needs its own watch, and has none for lack of budget (watch-budget.c). */
void restore_watch(struct filesystem *fs, struct inode *inode);
/* Removes the inode's watch, if it has one. */
void unwatch_inode(struct filesystem *fs, struct inode *inode);
/* Tells a command, at most once, that its file watcher misses changes. */
void warn_watcher(struct filesystem *fs, uint32_t command_id);
/* Tells one command of this server if the user's inotify limits keep files from being cached. */
void report_watch_limit(struct server *server, const struct command *command);
/* Calls warn_watcher for each command that watches the inode. */
void warn_watchers(struct filesystem *fs, const struct inode *inode);
/* Drops a file from the remote cache, and removes its watch. */
void evict_file_watch(struct filesystem *fs, struct inode *inode);
/*
 * Returns true if a watch on the parent directory would miss changes to the file, because the file is a
 * directory or may have other names. A regular file with one name does not get its own watch until it is read.
 */
bool needs_own_watch(const struct inode *inode, const struct statx *status);
/* Returns true if every change to the file is reported by a watch on the inode or on its directory. */
bool is_change_detectable(const struct inode *inode, const struct statx *status);
/* Returns true if the file's watch is to report opens. */
bool can_detect_writers(const struct filesystem *fs, const struct inode *inode);
/* Returns true unless the file is the system's, which only root could give a new hard link. */
bool may_gain_links(const struct filesystem *fs, const struct inode *inode);
/*
 * Adapts to the user's other file servers. The main thread calls it periodically. It never waits for a disk. Returns
 * false if this server still has too many watches.
 */
bool balance_watches(struct server *server);
/* Gives up all watches. It keeps the locks, so that no worker acts without its watches: the process must exit next. */
void leave_watch_group(struct server *server);

#endif
