/* The changes of owner and mode that accompany a request. */
#ifndef DSH_SERVER_OWNER_CHANGES_H
#define DSH_SERVER_OWNER_CHANGES_H

#include "request.h"

/* Returns the mode for a new file in the open `directory`. A default ACL takes the place of the umask. */
mode_t apply_umask(const struct inode *directory, mode_t mode, mode_t mask);
/*
 * If the file server runs as the root user, gives a new file to the user who owns the requesting remote
 * process. That user need not be root, because root's commands may switch users. `name` is the new file's name
 * in the directory `descriptor`, or is empty if `descriptor` refers to the file itself.
 */
void chown_to_creator(struct filesystem *fs, const struct request *request, int descriptor, const char *name);
/* Performs the chown(2) of a SETATTR, if any, but never stores a substitute ID. Returns 0 or an errno value. */
int set_owner(struct filesystem *fs, const struct request *request, const struct fuse_setattr_in *in);
/*
 * Tells the user, once per command, what dsh did to a file for lack of an ID map. `action` is a phrase such as
 * "kept the group of".
 */
void notify_about_ownership(const struct request *request, const struct inode *inode, const char *action);
/*
 * Clears the setuid and setgid bits of the request's open inode, whose content is about to change. The local
 * kernel does this itself, except for the root user.
 */
void clear_setid_bits(struct filesystem *fs, const struct request *request);

#endif
