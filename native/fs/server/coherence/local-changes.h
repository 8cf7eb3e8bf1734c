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
/* Sends an inotify event about a name in a watched directory, or about the watched inode if `name` is empty. */
void send_file_event(struct filesystem *fs, struct inode *inode, const char *name, uint32_t mask);
/* Tells the watchers of a file that it has lost its name, so that they watch the file that replaces it. */
void send_removal_event(struct filesystem *fs, struct inode *inode, const struct inode *directory);

#endif
