/* Network file systems, which may hang: each is served by a child of this process. */
#ifndef DSH_MOUNTS_H
#define DSH_MOUNTS_H

#include <poll.h>

#include "server.h"

enum { MOUNTS_MAX = 1000 };

/* Call it at the start, and when something was mounted or unmounted. */
void mounts_read(struct server *server);
/* Whether such a file system is there. Then this process must not look at it. */
bool is_mount(struct server *server, struct file *directory, const char *name);
/* False: the request is not for a child. */
bool mounts_pass(struct server *server, const struct fuse_in_header *head, const void *body, size_t length);
/* An order of the agent that concerns all files. */
void mounts_tell(struct server *server, const char *order);

/* In each turn: starts children that are needed. True: this is such a child now, and its server is ready. */
bool mounts_start(struct server *server);
/* Returns how many of MOUNTS_MAX places for poll(2) it has used. */
size_t mounts_watch(struct server *server, struct pollfd *watched);
/* A child cannot take more for now, so nothing may be read from the node. */
bool mounts_are_choked(const struct server *server);
/* Passes on what children have sent. False: one is gone. */
bool mounts_take(struct server *server, const struct pollfd *watched);
/* Ends the children, so that their file systems can be unmounted, except for that of the home directory. */
void mounts_release(struct server *server, const char *home);

#endif
