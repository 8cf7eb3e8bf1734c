/* Turns the changes that local processes make into invalidations. */
#ifndef DSH_SERVER_LOCAL_CHANGES_H
#define DSH_SERVER_LOCAL_CHANGES_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/*
 * Invalidates and frees a dentry, after a local process has removed that name or made it refer to another file.
 */
void drop_stale_dentry(struct filesystem *fs, struct dentry *entry);
/*
 * Reads all pending inotify events and sends the resulting invalidations. This covers every completed change,
 * because Linux queues an event before the system call that caused it returns.
 */
void handle_local_changes(struct filesystem *fs);

#endif
