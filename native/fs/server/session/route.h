/* Passes the remote node's messages from the main thread to the workers. */
#ifndef DSH_SERVER_ROUTE_H
#define DSH_SERVER_ROUTE_H

#include "server/commands/commands.h"
#include "server/runtime/server.h"
#include "wire/wire.h"

/*
 * Decodes a MESSAGE_REQUEST, and passes it to the worker that owns its inode. `sequence` numbers the requests,
 * starting at 1. Returns false on a protocol violation.
 */
bool route_request(struct server *server, uint64_t sequence, const void *bytes, size_t length);
/* Returns true if none of the command's acknowledged writes up to `sequence` is still in a worker's queue. */
bool are_writes_complete(struct server *server, const struct command *command, uint64_t sequence);
/* Passes a MESSAGE_PREFETCH_OPENED to the worker that owns the inode. */
void route_prefetch_hit(struct server *server, const struct opened_file *opened);

#endif
