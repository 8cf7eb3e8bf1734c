/* The file that an intercepted call names, such as a Unix socket or a watched directory. */
#ifndef DSH_NAMED_FILE_H
#define DSH_NAMED_FILE_H

#include <limits.h>
#include <sys/stat.h>

#include "broker/calls/call.h"

/* A path, resolved as the calling thread would resolve it. */
struct named_file {
	/* An O_PATH descriptor, or -1 if the path does not exist on this node. */
	int descriptor;
	struct stat status;
	/* Whether the thread has other mounts or another root directory than its command started with. */
	bool is_sandboxed;
};

/*
 * Opens the file at `name`, and stores its absolute path in `path`. Afterward, this thread's working directory
 * is the node's /proc. Returns false and sets errno if the calling thread cannot be inspected.
 */
bool open_named_file(const struct call *call, const char *name, struct named_file *file, char path[PATH_MAX]);
/* Returns an address for a descriptor from open_named_file. It is valid only on the thread that opened the file. */
union address get_file_address(int descriptor);
/* Returns true if a path is in /run or /dev, of which each node has its own. /run/media is forwarded. */
bool is_runtime_path(const char *path);

#endif
