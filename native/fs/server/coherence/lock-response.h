/* Responses that grant a lock. */
#ifndef DSH_SERVER_LOCK_RESPONSE_H
#define DSH_SERVER_LOCK_RESPONSE_H

#include "kernel-abi.h"
#include "server/runtime/server.h"

/* Sends a successful response to SETLK, SETLKW or DIRECTORY_FLOCK_IOCTL, possibly later and from another worker. */
void send_lock_response(struct server *server, const struct fuse_out_header *header, const void *body);
/* Sends the responses whose local changes have been handled. Returns true if others are still waiting. */
bool send_due_lock_responses(struct server *server);

#endif
