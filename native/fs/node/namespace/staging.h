/* The threads that attach a mount while the lookup of its mount point is pending. */
#ifndef DSH_STAGING_H
#define DSH_STAGING_H

#include <limits.h>

#include "node/kernel/connections.h"
#include "node/kernel/fuse-messages.h"

/* The name of a staging directory, and the bit that turns its parent's nodeid into its own. */
#define STAGING_NAME ".dsh-staging-directory"
#define STAGING_BIT (UINT64_C(1) << 63)

/* The threads that make mounts. */
struct mounters {
	/*
	 * The thread that stages mounts at anchors, and so never blocks. Its descriptor is mountinfo, seen from the
	 * hidden root.
	 */
	struct task_queue mounter;
	struct task_queue in_place_mounter;
	/* The thread that runs control commands. */
	struct task_queue controller;
};

/* A mount to make before a response is delivered. The IDs are nodeids plus the connection's `system_bit`. */
struct submount {
	const struct connection *connection;
	struct lookup_response response;
	/* The directory to mount, and an anchor in its own connection. */
	uint64_t root;
	uint64_t source_anchor;
	/* The nearest anchor above the mount point. */
	uint64_t target_anchor;
	/* True if the mount point is on the same connection, as with a bind mount within one filesystem. */
	bool is_same_connection;
	/* True if the mount is waiting in a staging directory. */
	bool is_staged;
	/* True if a rename between directories is likely to be in progress on the mount point's connection. */
	bool expects_renames;
	/* A path for staging the mount in the mount point's own directory. It is empty if that is unknown. */
	char sibling_path[PATH_MAX];
};

/* Starts the threads. Call it in the hidden root. `proc` is the node's /proc. Returns false and sets errno on failure. */
bool start_mounters(struct mounters *mounters, int proc);
/* Makes a mount in the background, and then delivers the response to the lookup of its mount point. */
void queue_submount(struct mounters *mounters, const struct submount *submount);
/* Makes the forwarded directory at `path` an anchor, unless it is one already. Returns false on failure. */
bool create_anchor(const char *path);
/* Returns true if the anchor exists. It sends no FUSE request. */
bool has_anchor(uint64_t id);

#endif
