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

#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "map.h"
#include "wire/wire.h"

struct remote_fs;

enum {
	/* Each connection costs a descriptor and two threads. Further filesystems become foreign inodes. */
	CONNECTIONS_MAX = 256,
	/* The position of a connection's index in the IDs of its requests. */
	CONNECTION_SHIFT = 52,
	ANCHOR_NAME_BYTES = 32,
};

/* The end of the name under which a mount is staged. */
#define STAGED_SUFFIX ".dsh-mount"
/* The name of a staging directory, and the bit that turns its parent's nodeid into its own (staging.c). */
#define STAGING_NAME ".dsh-staging-directory"
#define STAGING_BIT (UINT64_C(1) << 63)

/* An item in the queue of a notifier thread. */
struct notification {
	struct notification *next;
	enum notification_kind {
		/* A FUSE notification to write to the kernel. */
		NOTIFICATION_FOR_KERNEL,
		/* A response that must not overtake earlier notifications. */
		NOTIFICATION_RESPONSE,
		/* A pointer to a barrier that waits for the earlier items (barrier.c). */
		NOTIFICATION_BARRIER,
		/* The body of MESSAGE_CONTROL. */
		NOTIFICATION_CONTROL,
		/* A struct submount to attach. */
		NOTIFICATION_SUBMOUNT,
		/* A struct twin_eviction, which completes once the earlier items have. */
		NOTIFICATION_TWIN_EVICTION,
		/* A struct program_search to run (running-programs.c). */
		NOTIFICATION_PROGRAM_SEARCH,
		/* A struct submount to stage next to its mount point. */
		NOTIFICATION_SUBMOUNT_IN_PLACE,
		/* A block to write to the disk cache (disk-cache.c). */
		NOTIFICATION_BLOCK,
	} kind;
	/* The result of a NOTIFICATION_CONTROL. */
	struct control_result result;
	/* Posted by the main thread once it has completed the item. */
	sem_t delivered;
	size_t length;
	_Alignas(uint64_t) uint8_t bytes[];
};

/*
 * A thread that makes, in order, system calls that wait for FUSE requests. For example, writing a notification
 * blocks while a lookup in the same directory is pending. The main thread delivers the response to that lookup,
 * so it would deadlock if it made the call itself.
 */
struct notifier {
	struct remote_fs *fs;
	/* The descriptor that the thread uses, in its private descriptor table (watchdog.c), or -1. */
	int descriptor;
	/* The thread's ID, as it appears in FUSE requests. */
	uint32_t thread_id;
	/* An errno value if the thread failed to initialize, otherwise 0. */
	int error;
	sem_t started;
	pthread_mutex_t lock;
	/* Signaled when an item has been added or completed. */
	pthread_cond_t has_changed;
	struct notification *first;
	struct notification **last;
	/* The number of queued items, including the one in progress. */
	size_t pending_count;
};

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
	struct notifier dentry_notifier;
	struct notifier content_notifier;
};

/* All connections. They are only ever added, so other threads may read the first `count`. */
struct connections {
	struct connection *all[CONNECTIONS_MAX];
	_Atomic size_t count;
};

/* The response to a LOOKUP that found a directory. */
struct lookup_response {
	struct fuse_out_header header;
	struct fuse_entry_out entry;
};

/* A mount to make before a response is delivered. The IDs are nodeids plus the connection's `system_bit`. */
struct submount {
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

/* connections.c */

/*
 * Returns the connection for a filesystem, which is mounted in the working directory if it is new. Returns NULL
 * on failure. Only the main thread may call this function.
 */
struct connection *open_connection(struct remote_fs *fs, uint64_t filesystem, uint64_t system_bit);
/* Returns the connection for a filesystem, or NULL if it has none. */
struct connection *find_connection(const struct remote_fs *fs, uint64_t filesystem, uint64_t system_bit);
/* Returns the connection from which a request came, or NULL if the ID is invalid. */
struct connection *find_request_connection(const struct remote_fs *fs, uint64_t request_id);
/* Lets other filesystems reuse the connections of one that the caller has unmounted. */
void retire_connections(const struct remote_fs *fs, uint64_t filesystem);
/* Makes the kernel evict the unused dentries of all connections. Returns 0 or an errno value. */
int prune_connections(const struct remote_fs *fs);

/* submounts.c */

/* Responds to a request that serves the staging of a mount. Returns false for all other requests. */
bool try_staging_request(struct remote_fs *fs, const struct connection *connection,
                         const struct fuse_in_header *request);
/*
 * If a LOOKUP has found the root directory of a mount, repeats that mount here and delivers the
 * response afterwards. Returns false if the caller must deliver the response.
 */
bool defer_until_mounted(struct remote_fs *fs, const struct connection *connection, uint64_t directory,
                         const struct lookup_response *response);
/* Returns true if a lookup has found the root directory of a mount. */
bool is_mount_point(const struct fuse_entry_out *entry);

/* staging.c */

/*
 * Stages a mount, unless `mount_table` lists it. That is mountinfo, seen from the hidden root. May change the
 * response to an error that makes the kernel repeat the lookup.
 */
void attach_submount(struct remote_fs *fs, int mount_table, struct submount *submount);
/* Stages a mount in its mount point's directory, or moves it there. This may wait for that directory's lock. */
void stage_in_place(const struct submount *submount);
/* Makes the forwarded directory at `path` an anchor, unless it is one already. Returns false on failure. */
bool create_anchor(const char *path);
/* Returns true if the anchor exists. It sends no FUSE request. */
bool has_anchor(uint64_t id);
/* Returns the path of an anchor in the hidden root, which is also its name in a staging directory. */
const char *format_anchor_name(uint64_t id, char name[ANCHOR_NAME_BYTES]);

/* foreign-inodes.c */

/* A FUSE notification that invalidates a dentry. */
struct dentry_invalidation {
	struct fuse_out_header header;
	struct fuse_notify_inval_entry_out body;
	char name[NAME_MAX + 1];
};

/* Returns the notification for a name in a directory. */
struct dentry_invalidation make_dentry_invalidation(uint64_t directory, const char *name);
/* Queues the invalidation of an inode's attributes and content. */
void queue_inode_invalidation(struct notifier *notifier, uint64_t nodeid);
/* Adapts the body of a successful response about a foreign inode. */
void adapt_foreign_response(const struct connection *connection, const struct fuse_in_header *request,
                            uint8_t *body, size_t length);
/*
 * If a request has changed a file or a directory without the knowledge of its filesystem's own connection,
 * invalidates it there and delivers the response afterwards. Returns false if the caller must deliver the response.
 */
bool defer_until_invalidated(const struct remote_fs *fs, const struct fuse_in_header *request,
                             const struct fuse_out_header *response);
/* Returns true if the request changes a file or a directory. */
bool is_change(const struct fuse_in_header *request);

/* notifier.c */

/*
 * Starts the notifier's thread, which gets its own copy of `descriptor`. Returns false and sets errno on
 * failure.
 */
bool notifier_start(struct notifier *notifier, struct remote_fs *fs, int descriptor);
/* Returns true if the notifier has no item queued or in progress. */
bool notifier_is_idle(struct notifier *notifier);
/* Waits until the notifier is idle. Returns false on a timeout. */
bool notifier_wait_until_idle(struct notifier *notifier, int timeout_ms);
/* Appends a copy of `bytes` to the notifier's queue. */
void notifier_add(struct notifier *notifier, enum notification_kind kind, const void *bytes, size_t length);
/* Like notifier_add, for an item that consists of two parts. */
void notifier_add_parts(struct notifier *notifier, enum notification_kind kind, const void *header,
                        size_t header_length, const void *rest, size_t rest_length);
/* Completes the item that a notifier has passed to the main thread. Call it when the pipe is readable. */
void complete_notifier_item(struct remote_fs *fs);

/* barrier.c */

/*
 * Handles MESSAGE_ORDERED_RESPONSE, MESSAGE_LOCK_RESPONSE or MESSAGE_CONTROL once the kernel has processed the earlier
 * invalidations that it depends on.
 */
void barrier_add(struct remote_fs *fs, enum message_type type, const void *body, size_t length);
/* Returns true if a MESSAGE_ORDERED_RESPONSE would have to wait. */
bool is_invalidating_content(const struct remote_fs *fs);
/* Records that a notifier has reached a barrier. `item` is the body of its NOTIFICATION_BARRIER. */
void barrier_reach(struct remote_fs *fs, const void *item);

#endif
