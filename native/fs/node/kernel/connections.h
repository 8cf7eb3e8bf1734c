/*
 * The FUSE connections of `dsh-files mount`, and the threads that serve them.
 *
 * The kernel gives each FUSE connection one device number, so each of the caller's filesystems gets its own
 * connection on first use. Below program directories such as /usr, a filesystem gets a second, read-only
 * connection: a "system mount". No command modifies or locks a file through a system mount, so the kernel need
 * not report opens and closes there. All connections use the same nodeids (FUSE's inode IDs).
 */
#ifndef DSH_CONNECTIONS_H
#define DSH_CONNECTIONS_H

#include <sys/types.h>

#include "map.h"
#include "task-queue.h"
#include "watchdog.h"

enum {
	/* The position of a connection's index in the IDs of its requests. */
	CONNECTION_SHIFT = 52,
	ANCHOR_NAME_BYTES = 32,
};

/* The end of the name under which a mount is staged. */
#define STAGED_SUFFIX ".dsh-mount"

/* One FUSE connection. */
struct connection {
	/* The /dev/fuse descriptor from which requests are read. Only the main thread holds it. */
	int device;
	/* The `st_dev` that processes see. */
	dev_t device_number;
	/* The number of the caller's filesystem, as in the upper bits of its nodeids. */
	uint64_t filesystem;
	bool is_read_only;
	/* SYSTEM_MOUNT_BIT for a system mount, otherwise 0. */
	uint64_t system_bit;
	/* The bits that are set in the ID of each request, so that its response finds this connection. */
	uint64_t request_bits;
	/* The ID of an anchor that exists as long as the connection does (staging.c). */
	uint64_t anchor;
	/* The nodeid of the most recently mounted directory of this filesystem. */
	uint64_t mount_root;
	/* The monotonic time of the latest request for a rename between directories, or 0. */
	int64_t last_rename_ms;
	/* True if the caller has unmounted the filesystem, so that another may take over the connection. */
	bool is_retired;
	/* True once the kernel has used an inode of another filesystem here (foreign-inodes.c). */
	bool has_foreign_inodes;
	/* Copies of the pending requests whose responses may need changes, keyed by request ID. */
	struct map inspected_requests;
	/* The threads that write notifications (invalidations.h). */
	struct task_queue dentry_notifier;
	struct task_queue content_notifier;
};

/* All connections. They are only ever added, so other threads may read the first `count`. */
struct connections {
	struct connection *all[CONNECTIONS_MAX];
	_Atomic size_t count;
	/* A descriptor for the node's /dev. */
	int dev;
	/* True if the system mounts pass changes on to the file server, which refuses them (dispatch.c). */
	bool is_for_recipes;
};

/*
 * Returns the connection for a filesystem, which is mounted in the working directory if it is new. Returns NULL
 * on failure. Only the main thread may call this function.
 */
struct connection *open_connection(struct connections *connections, uint64_t filesystem, uint64_t system_bit);
/* Returns the connection for a filesystem, or NULL if it has none. */
struct connection *find_connection(const struct connections *connections, uint64_t filesystem,
                                   uint64_t system_bit);
/* Returns the connection from which a request came, or NULL if the ID is invalid. */
struct connection *find_request_connection(const struct connections *connections, uint64_t request_id);
/* Lets other filesystems reuse the connections of one that the caller has unmounted. */
void retire_connections(const struct connections *connections, uint64_t filesystem);
/* Makes the kernel evict the unused dentries of all connections. Returns 0 or an errno value. */
int prune_connections(const struct connections *connections);
/* Returns the path of an anchor in the hidden root, which is also its name in a staging directory. */
const char *format_anchor_name(uint64_t id, char name[ANCHOR_NAME_BYTES]);

#endif
