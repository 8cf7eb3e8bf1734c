/* Opens files for I/O in such a way that the opens of other processes can be told from the file server's. */
#ifndef DSH_SERVER_OTHER_WRITERS_H
#define DSH_SERVER_OTHER_WRITERS_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* Handles IN_OPEN. */
void record_open_event(struct filesystem *fs, struct inode *inode);
/* Finds out whether the file is open for writing. `descriptor` must be open for reading only. */
void test_for_writer(struct filesystem *fs, struct inode *inode, int descriptor);
/*
 * Opens and watches a regular file whose inode is open, without regard to the export policy. Use it for every such
 * open, so that the event is not taken for another process's. Returns a descriptor, or -1 with errno set.
 */
int open_file(struct filesystem *fs, struct inode *inode, int flags);
/*
 * Opens a regular file for I/O, subject to the export policy. Returns a descriptor that must be closed after
 * use, or -1 with errno set.
 */
int open_contents(struct filesystem *fs, struct inode *inode, int flags);
/*
 * Keeps a file readable for the remote processes that have it open, although its mode is about to forbid that.
 * The file server does not learn when they open or close it.
 */
void retain_read_access(struct filesystem *fs, struct inode *inode);

#endif
