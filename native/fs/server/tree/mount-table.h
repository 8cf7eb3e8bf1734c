/* Follows mounts and unmounts on the local node. */
#ifndef DSH_SERVER_MOUNT_TABLE_H
#define DSH_SERVER_MOUNT_TABLE_H

#include "server/runtime/server.h"

/* Reads the mount table, and invalidates the paths that have changed. Call it after each mount or unmount. */
void read_mount_table(struct server *server);

#endif
