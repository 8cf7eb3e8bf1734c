/*
 * `dsh-files serve`: the file server. It performs the remote kernel's requests with the permissions of the
 * "local user", who invoked dsh, and invalidates that kernel's caches when files change. There is one file
 * server for each remote node. The file server's main process forks a "worker" process for each network
 * filesystem (mount-workers.h).
 *
 * This header declares the state and functions that the files in this directory share. A file's "status" is its
 * struct statx. To "push" data is to send it to the remote node before it is requested.
 */
#ifndef DSH_SERVER_H
#define DSH_SERVER_H

#include <linux/fuse.h>
#include <stdbool.h>

#include "inode-table.h"
#include "export-policy.h"
#include "wire.h"

/*
 * The file locks of remote commands. They are taken on the local node, so they also conflict with the locks of
 * local processes and of other nodes.
 */
struct locks {
	struct lock_owner *owners;
	size_t owner_count;
	/* Blocked requests, in order of arrival. */
	struct lock_waiter *waiters;
};

/* The state of the file server, or of one of its workers. */
struct server {
	/* The connection to the remote node or, in a worker, to the main process. */
	struct wire wire;
	struct inode_table inodes;
	struct export_policy policy;
	struct mount_point *mount_points;
	struct locks locks;
	/* The first write error of each remote file handle (write-errors.c). */
	struct map write_errors;
	/* True if the remote user namespace maps all IDs, not only the local user's. */
	bool maps_all_ids;
	/*
	 * True if the current request comes from the remote node's second, read-only mount, which forwards
	 * system directories such as /usr.
	 */
	bool is_system_mount;
	/* The number of requests received from the remote node. */
	uint64_t request_count;
	/*
	 * The current epoch: a counter that is incremented each time the inotify queue has been drained. It
	 * lets the file server match events to the changes that the remote node has made itself.
	 */
	uint64_t epoch;
	/* The epoch in which the remote node last changed any file. */
	uint64_t remote_change_epoch;
	/* Whether inotify events are pending, and when to read them. */
	bool has_pending_events;
	int64_t batch_due_ms;
	/* The number of invalidations sent. */
	uint64_t invalidation_count;
	/* The number of dentries that triggers the next eviction. */
	size_t dentry_threshold;
	/* A descriptor for mountinfo, on which poll(2) reports mounts and unmounts. */
	int mount_table;
	/* The network filesystems, and the `number` of the most recently added one (mount-workers.c). */
	struct mount *mounts;
	uint64_t last_mount_number;
	/* Whether this process is a worker (mount-workers.h), and whether it serves an autofs filesystem. */
	bool is_worker;
	bool is_automounter;
	/*
	 * The pipe through which fsync threads report completion, and the number of fsync calls in progress
	 * (fsync.c).
	 */
	int fsync_pipe[2];
	unsigned fsync_count;
	/* The number of descriptors and of inotify watches that this process may use. */
	int descriptors_max;
	size_t watches_max;
	/* The status and the path of the local user's home directory. */
	struct statx home_status;
	const char *home_path;
};

/* serve.c */

/*
 * Runs the file server, and exits the process when the agent or the remote node disconnects. `argv` is the home
 * directory, followed by the remote shell command that starts `dsh-files mount`. Returns an exit status only if
 * setup fails.
 */
int run_server(char *const argv[]);

/* remote-shell.c */

/* Starts the remote shell. Returns a socket connected to its stdin and stdout, or -1 with errno set. */
int start_remote_shell(char *const argv[]);
/*
 * Discards received input up to and including FILES_PREAMBLE, and sets `*is_found` to whether the preamble has
 * arrived. Returns false if too much input has arrived without it.
 */
bool skip_preamble(struct wire *wire, bool *is_found);

/* mount-points.c */

/*
 * Adds a synthetic mount point, with any ancestor directories that it needs. A synthetic mount point is an
 * empty placeholder on which the remote node mounts a node-local directory or file.
 */
void add_mount_point(struct server *server, const char *path, bool is_directory);
/*
 * Invalidates the dentry for an absolute path, because the remote kernel may have cached an earlier file at
 * that path.
 */
void invalidate_path(struct server *server, const char *path);
/* Adds the mount points for the paths that are always node-local, such as /proc. */
void add_default_mount_points(struct server *server);
/* Adds mount points for the system directories that the local node lacks. */
void add_system_mount_points(struct server *server);

/* dispatch.c */

/* Handles a MESSAGE_REQUEST and queues its response. Returns false on a protocol violation. */
bool dispatch_request(struct server *server, const uint8_t *bytes, size_t length);

/* invalidation.c */

/* Invalidates the remote kernel's dentry for `name` in `directory`. */
void invalidate_dentry(struct server *server, const struct inode *directory, const char *name);
/* Invalidates the remote kernel's attributes and content for an inode, if it has cached any. */
void invalidate_inode(struct server *server, struct inode *inode);
/*
 * Notifies the remote node that this inode and its descendants have been removed or replaced, although stale
 * dentries may still lead to them.
 */
void report_replaced(struct server *server, const struct inode *inode);
/* Invalidates the inode if its current status differs from the cached one. */
void invalidate_if_changed(struct server *server, struct inode *inode, const struct statx *current);
/* Records the status that a response is about to send to the kernel, invalidating stale content first. */
void record_sent_attributes(struct server *server, struct inode *inode, const struct statx *status);
/* Makes the remote kernel evict its unused dentries if it has cached too many. */
void limit_dentries(struct server *server);
/*
 * Returns false if the dentry count has reached its hard limit, which means that the remote node ignores
 * requests to evict. Lookups of new names must then fail.
 */
bool can_add_dentry(const struct server *server);

/* remote-changes.c */

/* Records that the remote node has changed an inode. Use it when the response carries the new attributes. */
void record_remote_change(struct server *server, struct inode *inode);
/* Records a remote change and pushes the new attributes, which the kernel has dropped and will request. */
void refresh_and_push_attributes(struct server *server, struct inode *inode);
/*
 * Records a remote change and updates the cached status without pushing it, because more writes will follow.
 */
void refresh_after_write(struct server *server, struct inode *inode);
/*
 * Records a remote change, such as a rename, after which the remote kernel retains the file's attributes. Such
 * a change should only update the ctime and lower the link count by `removed_links`. If anything else in the
 * status differs, invalidates the inode. Finally, pushes the new attributes.
 */
void reconcile_remote_change(struct server *server, struct inode *inode, uint32_t removed_links);

/* local-changes.c */

/*
 * Reads all pending inotify events and sends the resulting invalidations. This covers every completed change,
 * because Linux queues an event before the system call that caused it returns.
 */
void handle_local_changes(struct server *server);
/*
 * Like handle_local_changes, but batches events. Call it in each iteration of the event loop, and use
 * change_batch_timeout_ms to limit the preceding poll(2). `has_events` is true if the inotify descriptor is
 * readable.
 */
void handle_local_changes_batched(struct server *server, bool has_events);
/* Returns the poll(2) timeout until the current batch is due, or -1 to wait for new events. */
int change_batch_timeout_ms(const struct server *server);
/* Invalidates cached directories that a mount or an unmount has replaced. */
void handle_mount_change(struct server *server);
/* Returns true if the file still has a hard link, even one that the remote node has not looked up. */
bool is_still_linked(const struct inode *inode);
/*
 * Invalidates and frees a dentry, after a local process has removed that name or made it refer to another file.
 */
void drop_stale_dentry(struct server *server, struct dentry *entry);
/*
 * Adds an inotify watch for an open inode. The watch of a directory also covers its entries. Returns false if
 * changes cannot be detected, in which case the remote kernel must not cache the inode or its entries.
 */
bool watch_inode(struct server *server, struct inode *inode);
/*
 * Returns true if a watch on the parent directory would miss changes to the file, because the file is a
 * directory or may have other names. A regular file with one name does not get its own watch until it is read.
 */
bool needs_own_watch(const struct statx *status);
/* Returns true if every change to the file is reported by a watch on the inode or on its directory. */
bool is_change_detectable(const struct inode *inode, const struct statx *status);

/* open-inode.c */

/* Opens `path` as the root inode, and sets up change detection. Returns false and sets errno on failure. */
bool open_root(struct server *server, const char *path);
/*
 * Ensures that the inode's O_PATH descriptor is open. Returns 0 or an errno value, which is ESTALE if its name
 * now leads to another file. This may evict other descriptors, so a loop over many files must reopen its
 * directory in each iteration.
 */
int open_inode(struct server *server, struct inode *inode);
/*
 * Like open_inode, for a directory that is about to be searched. This triggers any automount, after which the
 * inode refers to the mounted directory.
 */
int enter_directory(struct server *server, struct inode *directory);
/*
 * Opens a regular file for I/O, subject to the export policy. Returns a descriptor that must be closed after
 * use, or -1 with errno set.
 */
int open_contents(struct server *server, struct inode *inode, int flags);
/*
 * Returns the inode's `write_descriptor` if it is open, or else opens a temporary descriptor for writing.
 * Returns -1 with errno set on failure. After use, pass the result to release_write_descriptor.
 */
int acquire_write_descriptor(struct server *server, struct inode *inode);
/*
 * Closes `descriptor` if acquire_write_descriptor opened it temporarily. `error` is the result of the operation
 * on the descriptor. Returns `error` if it is not 0, and otherwise the errno value of a failed close, or 0.
 */
int release_write_descriptor(struct server *server, struct inode *inode, int descriptor, int error);
/* Writes the /proc/self/fd path of the inode's descriptor to `link`, and returns `link`. */
const char *proc_fd_path(const struct inode *inode, char link[64]);
/*
 * Calls statx(2) without following symlinks or triggering automounts. An empty `name` means `directory` itself.
 * Returns 0 or an errno value.
 */
int stat_file(int directory, const char *name, struct statx *status);

/* descriptor-cache.c */

/* Raises the soft RLIMIT_NOFILE to the hard limit, and returns it. */
int raise_descriptor_limit(void);
/*
 * Closes the descriptors of the least recently used inodes, until enough descriptors are free for a request.
 */
void evict_descriptors(struct server *server);
/*
 * Closes the inodes that are not being written, so that their filesystems can be unmounted. Inodes on the
 * filesystems of `/` and of the home directory stay open.
 */
void close_inodes_for_unmount(struct server *server);

/* write-errors.c */

/* Returns the errno value of the first failed write through a remote file handle, or 0. */
int get_write_error(const struct server *server, uint64_t handle);
/* Discards a handle's write error when the handle is released. */
void clear_write_error(struct server *server, struct inode *inode, uint64_t handle);
/* Records a failed write and invalidates the inode. A handle's first error is also reported to the agent. */
void record_write_error(struct server *server, struct inode *inode, uint64_t handle, int error);
/*
 * Closes the inode's `write_descriptor` if it is open. If the close fails, the error is recorded for the handle
 * that wrote last.
 */
void close_write_descriptor(struct server *server, struct inode *inode);
/*
 * Records that `handle` now uses the inode's `write_descriptor`. If another handle used the descriptor last,
 * flushes that handle's writes first, so that a delayed error is attributed to the right handle. Call this
 * function before using the descriptor.
 */
void switch_write_handle(struct server *server, struct inode *inode, uint64_t handle);

/* lookup.c */

/* Records that a remote process has opened a prefetched file, which permits one more prefetch in its directory. */
void record_prefetch_hit(struct inode *inode);

/* fsync.c */

/* Sends the response for one completed fsync. Call it when `fsync_pipe` is readable. */
void complete_fsync(struct server *server);

/* locks.c */

/* Retries all blocked lock requests. Polling is necessary because no event signals that a lock was released. */
void retry_locks(struct server *server);
/* Returns the poll(2) timeout until the next retry, or -1 if no request is blocked. */
int lock_retry_timeout_ms(const struct locks *locks);

#endif
