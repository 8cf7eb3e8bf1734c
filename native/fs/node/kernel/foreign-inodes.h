/* Foreign inodes: those that a process reaches through the connection of another filesystem. */
#ifndef DSH_FOREIGN_INODES_H
#define DSH_FOREIGN_INODES_H

#include "connections.h"
#include "kernel-abi.h"

/* Returns true if a request concerns a foreign inode. */
bool is_foreign(const struct connection *connection, const struct fuse_in_header *request);
/* Adapts the body of a successful response about a foreign inode. */
void adapt_foreign_response(const struct connection *connection, const struct fuse_in_header *request,
                            uint8_t *body, size_t length);
/*
 * Invalidates what a request has changed without the knowledge of its filesystem's own connection. Returns the
 * notifier that the response must wait for, or NULL if there is nothing to invalidate.
 */
struct task_queue *invalidate_change(const struct connections *connections,
                                     const struct fuse_in_header *request);

#endif
