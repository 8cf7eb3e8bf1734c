/*
 * Worker processes for network filesystems. An unresponsive NFS server blocks every process that accesses its
 * files. So the file server forks a child process, a "worker", for each network filesystem, and only the
 * programs that use the unresponsive filesystem have to wait.
 */
#ifndef DSH_MOUNT_WORKERS_H
#define DSH_MOUNT_WORKERS_H

#include <poll.h>

#include "server.h"

/* The maximum number of network filesystems that get a worker. */
enum { MOUNTS_MAX = 1000 };

/* Reads the network filesystems from the mount table. Call it at startup and after each mount or unmount. */
void workers_read_mounts(struct server *server);
/*
 * Returns true if `name` in `directory` is the mount point of a network filesystem. Only that filesystem's
 * worker may access such a mount point.
 */
bool is_network_mount(struct server *server, struct inode *directory, const char *name);
/*
 * Queues a request for the worker that owns the request's inode. Returns false if this process must handle the
 * request itself.
 */
bool workers_forward_request(struct server *server, const struct fuse_in_header *header, const void *body,
                             size_t length);
/* Sends one of the agent's control commands (listed in serve.c) to all running workers. */
void workers_broadcast(struct server *server, const char *command);

/*
 * Forks a worker for each filesystem that has queued requests but no worker yet. Call this function in each
 * iteration of the event loop. Returns true in a new worker, with `server` reinitialized for the worker's
 * filesystem, and false in the parent.
 */
bool workers_start(struct server *server);
/* Flushes the workers' queues and fills in their poll(2) entries. Returns the count, at most MOUNTS_MAX. */
size_t workers_prepare_poll(struct server *server, struct pollfd *watched);
/* Returns true if a responsive worker has a full queue, in which case no more requests may be read. */
bool workers_are_congested(const struct server *server);
/*
 * Relays the workers' messages to the remote node. `watched` holds the entries that workers_prepare_poll filled
 * in. Returns false if a worker has exited.
 */
bool workers_relay_output(struct server *server, const struct pollfd *watched);
/*
 * Kills the workers so that their filesystems can be unmounted. The worker whose filesystem contains the path
 * `home` keeps running.
 */
void workers_stop(struct server *server, const char *home);

#endif
