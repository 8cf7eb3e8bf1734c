/* Connects the inodes of the inode table to the local files. */
#ifndef DSH_SERVER_OPEN_INODE_H
#define DSH_SERVER_OPEN_INODE_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* Returns the inode with this nodeid, or NULL. The root inode of a mount is created on first use. */
struct inode *get_inode(struct filesystem *fs, uint64_t nodeid);
/*
 * Ensures that the inode's O_PATH descriptor is open. Returns 0 or an errno value, which is ESTALE if its name
 * now leads to another file. This may evict other descriptors, so a loop over many files must reopen its
 * directory in each iteration.
 */
int open_inode(struct filesystem *fs, struct inode *inode);
/*
 * Opens a directory that is about to be searched, like open_inode. This triggers any automount, after which the inode
 * refers to the mounted directory.
 */
int enter_directory(struct filesystem *fs, struct inode *directory);

#endif
