/* Threads that handle local changes for blocked workers. */
#ifndef DSH_SERVER_STAND_IN_H
#define DSH_SERVER_STAND_IN_H

#include "server/runtime/server.h"

/* Starts a stand-in for each blocked worker that has local changes. Returns when to call again, or NEVER. */
int64_t start_stand_ins(struct server *server);

#endif
