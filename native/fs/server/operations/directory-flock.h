/* The handlers for locks on directories. */
#ifndef DSH_SERVER_DIRECTORY_FLOCK_H
#define DSH_SERVER_DIRECTORY_FLOCK_H

#include "request.h"

/* Handles DIRECTORY_FLOCK_IOCTL. */
int do_directory_flock(struct filesystem *fs, struct request *request, const struct fuse_ioctl_in *in);
/* Handles the RELEASEDIR that ends a lock. */
int do_releasedir(struct filesystem *fs, struct request *request, const struct fuse_release_in *in);
/* Takes the locked directories away from fenced commands, and unlocks them unless the fence keeps files. */
void release_fenced_directories(struct filesystem *fs);

#endif
