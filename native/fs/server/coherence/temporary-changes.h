/* Tells access/pid-names.h about the changes in temporary directories that the remote node has not made. */
#ifndef DSH_SERVER_TEMPORARY_CHANGES_H
#define DSH_SERVER_TEMPORARY_CHANGES_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* Checks the inotify event `mask` for a name in `directory`. Call it before the event updates the cached status. */
void check_temporary_change(struct filesystem *fs, struct inode *directory, const char *name, uint32_t mask);

#endif
