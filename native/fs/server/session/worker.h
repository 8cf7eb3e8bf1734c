/* The worker of a filesystem, which ties all layers together. */
#ifndef DSH_SERVER_WORKER_H
#define DSH_SERVER_WORKER_H

#include "server/runtime/filesystem.h"

/* Returns a new filesystem, whose worker starts with its first task. */
struct filesystem *create_filesystem(struct server *server, uint64_t number);

#endif
