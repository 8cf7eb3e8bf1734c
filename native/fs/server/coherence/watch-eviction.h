/* Gives up file watches when the budget (cache/watch-budget.h) requires it, and restores them on the next use. */
#ifndef DSH_SERVER_WATCH_EVICTION_H
#define DSH_SERVER_WATCH_EVICTION_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* Drops a quarter of a filesystem's file watches, unless other filesystems have many more. Runs as a task. */
void run_watch_eviction(struct filesystem *fs, void *unused);
/* Reads the events that removed watches have caused, before they can overflow the inotify queue. */
void drain_removal_events(struct filesystem *fs);
/*
 * Watches a file again if the node has kept its content without a watch, and lets the node use that content unless it
 * may have changed.
 */
void revalidate_content(struct filesystem *fs, struct inode *inode);

#endif
