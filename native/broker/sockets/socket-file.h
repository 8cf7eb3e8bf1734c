/* The files of Unix sockets. */
#ifndef DSH_SOCKET_FILE_H
#define DSH_SOCKET_FILE_H

#include <limits.h>
#include <sys/stat.h>

#include "broker/calls/call.h"

/* A Unix socket's path, resolved as the calling thread would resolve it. */
struct socket_file {
	/* An O_PATH descriptor, or -1 if the path does not exist on this node. */
	int descriptor;
	struct stat status;
	/* Whether the thread has other mounts or another root directory than its command started with. */
	bool is_sandboxed;
};

/*
 * Opens the file at `address`, and stores its absolute path in `path`. Afterward, this thread's working directory
 * is the node's /proc. Returns false and sets errno if the calling thread cannot be inspected.
 */
bool open_socket_file(const struct call *call, const union address *address, struct socket_file *file,
                      char path[PATH_MAX]);
/* Returns an address for a descriptor from open_socket_file. It is valid only on the thread that opened the file. */
union address get_file_address(int descriptor);
/* Returns true if a path is in /run or /dev, of which each node has its own. /run/media is forwarded. */
bool is_runtime_path(const char *path);

#endif
