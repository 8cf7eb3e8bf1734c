/* Tells which paths and inodes are in /tmp or /var/tmp, wherever those lead. */
#ifndef DSH_SERVER_TEMPORARY_DIRECTORIES_H
#define DSH_SERVER_TEMPORARY_DIRECTORIES_H

#include "server/inodes/inode.h"

/* Resolves both directories. Call it once, before any worker starts. */
void resolve_temporary_directories(void);
/* Returns the part of an absolute path that follows one of the directories, or NULL. */
const char *find_temporary_part(const char *path);
/* Returns whether an inode needs HINT_TEMPORARY. Except for the root of a mount, it makes no system call. */
bool is_temporary(const struct inode *inode);

#endif
