/*
 * One of the local node's filesystems, and the worker thread that serves it. All system calls on a filesystem
 * are made by its worker, so a frozen disk or a dead NFS server delays only the requests that use it. The worker
 * runs its tasks in order, and no other thread touches its inodes.
 *
 * A file's "status" is its struct statx. To "push" data is to send it to the remote node before it is requested.
 */
#ifndef DSH_FILESYSTEM_H
#define DSH_FILESYSTEM_H

#include "server/inodes/inode-table.h"
#include "server.h"

struct task;

/* Runs a task in the worker of `fs`, and then frees the task or passes it on. */
typedef void task_function(struct filesystem *fs, struct task *task);

/* A unit of work for a worker, usually a FUSE request. */
struct task {
	struct task *next;
	task_function *run;
	/* For a request, its position among all requests from the remote node, starting at 1. */
	uint64_t sequence;
	/* True if the request runs for the second time, after its `offload` has finished with `offload_error`. */
	bool is_resumed;
	int offload_error;
	/* For a request: its command, its filesystem, and where it counts as pending (request-order.c). */
	struct command *command;
	struct filesystem *destination;
	struct pending_writes *counted_in;
	size_t length;
	_Alignas(uint64_t) uint8_t bytes[];
};

/* The state through which other threads reach a worker. The server's lock guards it. */
struct mailbox {
	/* The queue of tasks. `last` points to the link at its end. */
	struct task *first;
	struct task **last;
	/* Local changes that the worker has not picked up, as a sequence of struct inotify_event (watches.c). */
	struct buffer events;
	/* The number of the oldest event that the worker has not finished handling, or 0. */
	uint64_t oldest_event;
	/* The number of the first numbered event in `events`, or 0. */
	uint64_t first_queued_event;
	/* True if `events` was full, and events were lost. */
	bool has_dropped_events;
	/* The paths to prefetch, and whether a task is working through them (prefetch.c). */
	struct buffer prefetch_queue;
	bool is_prefetching;
	/* The number of the filesystem's inotify watches. */
	size_t watch_count;
	/* Whether the worker thread exists. It starts on demand, and exits when it has been idle for a while. */
	bool is_running;
	/* If the thread could not be started, the time at which the file server gives up. Otherwise 0. */
	int64_t start_deadline_ms;
	pthread_cond_t has_work;
};

/*
 * The file locks of remote commands. They are taken on the local node, so they also conflict with the locks of
 * local processes and of other nodes.
 */
struct locks {
	struct lock_owner *owners;
	size_t owner_count;
	/* Blocked requests, in order of arrival. */
	struct lock_waiter *waiters;
	/* The databases that the remote node is using (database-locks.c). */
	struct gate *gates;
	/* The last request that was interrupted before it arrived here (request-order.c). */
	uint64_t early_interrupt;
};

/* The progress of a worker's checks for other writers (other-writers.c). */
struct writer_check {
	/* True if the filesystem may have suspects. */
	atomic_bool is_needed;
	/* The numbers of the latest check that the main thread has requested, and that the worker has completed. */
	uint64_t requested;
	_Atomic uint64_t completed;
	/* The time after which commands stop waiting for the next check. */
	_Atomic int64_t deadline_ms;
};

/* A filesystem. The members after `mailbox` belong to its worker. */
struct filesystem {
	struct server *server;
	/* The upper bits of the filesystem's nodeids (FILESYSTEM_SHIFT in wire.h). */
	uint64_t number;
	/* True once the filesystem has had a task. From then on it gets a share of the descriptor limit. */
	atomic_bool is_used;
	/* True if a request may have opened descriptors since the last `release` command (descriptor-cache.c). */
	atomic_bool needs_release;
	/* True once an inode has been opened that such a command would close. */
	atomic_bool has_releasable_inodes;
	/* While the worker has yet to run a `release` command: the time after which the agent stops waiting. */
	_Atomic int64_t release_deadline_ms;
	/* True while a task to drop file watches is queued (watch-budget.c). */
	atomic_bool is_evicting_watches;
	struct writer_check writer_check;
	/* True if a command has been fenced since the worker last released the files of such commands (fence.h). */
	atomic_bool has_new_fence;
	/* The `grant_tags` of all inodes, and those whose rules have been removed since (policy-control.c). */
	_Atomic uint64_t grant_tags;
	_Atomic uint64_t revoked_tags;
	/* When the worker started its current task, or 0. */
	_Atomic int64_t task_start_ms;
	/* When the worker entered its current BLOCKING_CALL, or 0. It cannot leave while a stand-in holds the lock. */
	_Atomic int64_t blocked_since_ms;
	pthread_mutex_t stand_in_lock;
	atomic_bool has_stand_in;
	struct mailbox mailbox;
	/* What the export policy has refused during the current request. */
	struct refusal refusal;
	/* The owner-only files and FIFOs that the remote node has created and its kernel has forgotten (path-access.c). */
	struct map created_files;
	struct vacated_names vacated_names;
	/* The `st_dev` of the filesystem, once one of its root directories has been opened. */
	dev_t device;
	struct inode_table inodes;
	struct locks locks;
	/* The cached files that other processes may have open for writing, keyed by nodeid (other-writers.c). */
	struct map suspects;
	/* The remote directory handles that have been used for locking, by ID (directory-flock.c). */
	struct map directory_handles;
	/* The struct handle for each handle ID (handles.h), and where their eviction continues. */
	struct map handles;
	size_t handle_eviction_cursor;
	/* The last MESSAGE_WRITE_CREDIT, and the time of the last write that failed unexpectedly, or 0. */
	uint64_t write_credit_bytes;
	int64_t last_write_error_ms;
	/* The body of the current response, with a capacity of DATA_BYTES_MAX. */
	void *response;
	/* The `sequence` of the latest request that the worker has started. */
	uint64_t request_count;
	/* True if the current request comes from a read-only mount of program directories (SYSTEM_MOUNT_BIT). */
	bool is_system_mount;
	/*
	 * The current epoch: a counter that is incremented each time the inotify queue has been drained. It
	 * lets the file server match events to the changes that the remote node has made itself.
	 */
	uint64_t epoch;
	/* The epoch in which the remote node last changed any file. */
	uint64_t remote_change_epoch;
	/* The number of watches on anything but directories, and a watch descriptor that is not above theirs. */
	size_t file_watch_count;
	int oldest_file_watch;
	/* The window with which a command last read a directory to its end, or 0 after other access (readahead.c). */
	unsigned readahead_window;
	uint32_t readahead_command;
	/* The number of dentries that triggers the next eviction. */
	size_t dentry_threshold;
	/* The total size of the files that have been prefetched since `prefetch_queue` was last empty. */
	uint64_t prefetched_bytes;
	/* The number of system calls that run in threads of their own (offload.c). */
	unsigned offload_count;
};

/* worker.c */

/* Adds a filesystem, whose worker starts with its first task. The caller must hold the server's lock. */
struct filesystem *add_filesystem(struct server *server);
/* Returns a task with a copy of `bytes`. The task counts against the server's backlog until it is freed. */
struct task *create_task(struct server *server, task_function *run, const void *bytes, size_t length);
/* Frees a task that has finished. */
void free_task(struct server *server, struct task *task);
/* Appends a task to the filesystem's queue. Any thread may call this function. */
void post_task(struct filesystem *fs, struct task *task);
/* Like post_task, for a caller that holds the server's lock. */
void append_task(struct filesystem *fs, struct task *task);
/* Starts or wakes the worker, because its mailbox has changed. The caller must hold the server's lock. */
void wake_worker(struct filesystem *fs);
/* Starts the workers for which no thread was available. Call it periodically. */
void retry_worker_starts(struct server *server);
/* Sends MESSAGE_FILESYSTEM_BLOCKED for each worker that is stuck in a task. Call it periodically. */
void report_blocked_workers(struct server *server);
/* Starts a detached thread. Returns false if the system is out of threads. */
bool start_thread(void *(*run)(void *argument), void *argument);

/* stand-in.c */

/*
 * Evaluates a call that modifies the disk, and so may block on a frozen filesystem. Meanwhile, another thread may
 * handle local changes, which frees dentries but neither frees inodes nor closes their descriptors.
 */
#define BLOCKING_CALL(fs, call) (begin_blocking_call(fs), end_blocking_call(fs, call))
/* The two halves of BLOCKING_CALL. The second returns `result` and preserves errno. */
void begin_blocking_call(struct filesystem *fs);
int end_blocking_call(struct filesystem *fs, int result);

/* route.c */

/* Returns the filesystem with this number, or NULL. */
struct filesystem *find_filesystem(struct server *server, uint64_t number);
/* Posts a task with a copy of `bytes` to each filesystem that has been used. */
void post_to_all_filesystems(struct server *server, task_function *run, const void *bytes, size_t length);

/* mounts.c */

/*
 * A directory at which the directory tree continues on another filesystem: a mount, a btrfs subvolume or an
 * automount point. A mount is registered when a lookup reaches it, and is never freed.
 */
struct mount {
	struct mount *next;
	struct filesystem *fs;
	/* The nodeid of the root inode, which the remote kernel cannot forget. */
	uint64_t nodeid;
	/* True if the directory is mounted on first access. It then has a filesystem and a worker of its own. */
	bool is_automount;
	/* True once a lookup has revealed the nodeid. Until then, a request that uses it is a forgery. */
	atomic_bool is_looked_up;
	/* The remaining members are private to mounts.c. */
	char *path;
	dev_t device;
	uint64_t id;
	bool is_unmounted;
};

/*
 * Looks up `name` in the open `directory`, without accessing any other filesystem that could hang. Returns 0 or
 * an errno value. If the name leads to another filesystem, sets `*mount`, and `*status` may be a placeholder.
 * Otherwise sets `*mount` to NULL.
 */
int stat_entry(struct filesystem *fs, const struct inode *directory, const char *name, struct statx *status,
               struct mount **mount);
/* Returns the mount at `name` in the open `directory` if the mount table says that it could hang, or NULL. */
struct mount *find_hanging_mount(struct filesystem *fs, const struct inode *directory, const char *name);
/* Returns the mount whose root has this nodeid, or NULL. */
const struct mount *find_mount(struct server *server, uint64_t nodeid);
/* Opens a mount's root with O_PATH and `flags`. Returns a descriptor, or -1 with errno set. */
int open_mount(const struct mount *mount, int flags);
/* Records that the filesystem has been unmounted everywhere. The caller must hold the server's lock. */
void retire_filesystem(struct filesystem *fs);

/* watches.c */

/*
 * Stands in for an inotify mask in an event that names a path, not a directory entry. The event's `wd` is the
 * lower part of a mount's nodeid, and its `name` is a path below that mount, with a leading slash.
 */
enum path_event {
	/* Something was mounted or unmounted at the path. */
	PATH_REMOUNTED = 1 << 16,
	/* A synthetic mount point now covers the path (mount-points.c). */
	PATH_COVERED = 1 << 17,
	/* A rule of the export policy was removed (policy-control.c). This event has no path. */
	GRANT_REVOKED = 1 << 18,
};

/* Queues an event for the worker. `name` may be NULL. The caller must hold the server's lock. */
void queue_event(struct filesystem *fs, int watch, uint32_t mask, const char *name);
/* Returns all pending events. The caller frees them, and calls finish_events if there were any. */
struct buffer take_events(struct filesystem *fs);
/* Marks the events that the worker took last as handled. */
void finish_events(struct filesystem *fs);
/* Adds an inotify watch for `path`, after reserve_watch. Returns its descriptor, or -1 if no new watch is available. */
int add_watch(struct filesystem *fs, const char *path, bool reports_opens);
/* Makes the existing watch for `path` report opens too. */
void report_opens(struct filesystem *fs, const char *path);
/* Removes a watch that add_watch has returned, if the kernel has not removed it already. */
void remove_watch(struct filesystem *fs, int watch);

/* invalidation.c */

/* Returns true if two timestamps are equal. */
bool is_same_time(const struct statx_timestamp *one, const struct statx_timestamp *other);
/* Invalidates the remote kernel's dentry for `name` in `directory`. */
void invalidate_dentry(struct filesystem *fs, const struct inode *directory, const char *name);
/* Invalidates the remote kernel's attributes and content for an inode, if it has cached any. */
void invalidate_inode(struct filesystem *fs, struct inode *inode);
/* Like invalidate_inode, for a file that is not known to have changed. The node then expects to have its content. */
void expire_inode(struct filesystem *fs, struct inode *inode);
/*
 * Notifies the remote node that this inode and its descendants have been removed or replaced, although stale
 * dentries may still lead to them.
 */
void report_replaced(struct filesystem *fs, const struct inode *inode);
/* Invalidates the inode if its current status differs from the cached one. */
void invalidate_if_changed(struct filesystem *fs, struct inode *inode, const struct statx *current);
/* Records the status that a response is about to send to the kernel, invalidating stale content first. */
void record_sent_attributes(struct filesystem *fs, struct inode *inode, const struct statx *status);
/* Records that the node is about to get content, or has written some, while the file has its cached status. */
void record_cached_content(struct inode *inode);
/* Makes the remote kernel evict its unused dentries, and send FORGET for their inodes. */
void prune_remote_dentries(struct server *server);
/* Makes the remote kernel evict its unused dentries if it has cached too many. */
void limit_dentries(struct filesystem *fs);
/*
 * Returns false if the dentry count has reached its hard limit, which means that the remote node ignores
 * requests to evict. Lookups of new names must then fail.
 */
bool can_add_dentry(const struct filesystem *fs);
/* Returns true if `count` more dentries would not cause an eviction. */
bool has_room_for_dentries(const struct filesystem *fs, size_t count);

/* Sets the inode's mask of `enum inode_hint`, and tells the remote node if it has changed. */
void set_inode_hints(struct filesystem *fs, struct inode *inode, uint32_t hints);
/* Handles FORGET: subtracts `nlookup` from the lookup count, and frees the inode when the count reaches 0. */
void forget_inode(struct filesystem *fs, struct inode *inode, uint64_t nlookup);

/* listings.c */

/*
 * Sends a directory's listing for the mount of the current request. Returns false if the directory has more than
 * `names_max` names, cannot be read, or cannot be watched.
 */
bool send_listing(struct filesystem *fs, struct inode *directory, size_t names_max);
/* Returns true if the node holds the directory's listing for the mount of the current request. */
bool is_listed(const struct filesystem *fs, const struct inode *directory);
/* Updates the node's listing of a directory, if it has one. After a remote change, update the dentry first. */
void report_name_change(struct filesystem *fs, struct inode *directory, const char *name,
                        enum name_change change);
/* Makes the node drop its listing of a directory, if it has one, because changes to it may go unnoticed. */
void revoke_listing(struct filesystem *fs, struct inode *directory);

/* prefetch.c */

/* Tells the agent that a command has needed an open directory's listing or an open file's content, once. */
void report_use(struct filesystem *fs, struct inode *inode, uint32_t command);

/* remote-changes.c */

/* Records that the remote node has changed an inode. Use it when the response carries the new attributes. */
void record_remote_change(struct filesystem *fs, struct inode *inode);
/* Records a remote change and pushes the new attributes, which the kernel has dropped and will request. */
void refresh_and_push_attributes(struct filesystem *fs, struct inode *inode);
/*
 * Records a remote change and updates the cached status without pushing it, because more writes will follow.
 */
void refresh_after_write(struct filesystem *fs, struct inode *inode);
/*
 * Records a remote change, such as a rename, after which the remote kernel retains the file's attributes. Such
 * a change should only update the ctime and lower the link count by `removed_links`. If anything else in the
 * status differs, invalidates the inode. Finally, pushes the new attributes.
 */
void reconcile_remote_change(struct filesystem *fs, struct inode *inode, uint32_t removed_links);
/*
 * Accepts the status of a file whose mode, owner, times or link count the remote node has just changed, so that the
 * node keeps the content. It does nothing if the content may have changed too.
 */
void adopt_metadata_change(struct filesystem *fs, struct inode *inode);

/* local-changes.c */

/*
 * Reads all pending inotify events and sends the resulting invalidations. This covers every completed change,
 * because Linux queues an event before the system call that caused it returns.
 */
void handle_local_changes(struct filesystem *fs);
/* Returns true if the file still has a hard link, even one that the remote node has not looked up. */
bool is_still_linked(const struct inode *inode);
/*
 * Invalidates and frees a dentry, after a local process has removed that name or made it refer to another file.
 */
void drop_stale_dentry(struct filesystem *fs, struct dentry *entry);
/*
 * Adds an inotify watch for an open inode. The watch of a directory also covers its entries. Returns false if
 * changes cannot be detected, in which case the remote kernel must not cache the inode or its entries.
 */
bool watch_inode(struct filesystem *fs, struct inode *inode);
/* Watches an open file that has only been listed, without reporting opens until watch_inode is called. */
void watch_passively(struct filesystem *fs, struct inode *inode);
/* Watches an open file if it needs its own watch, and has none for lack of budget (watch-budget.c). */
void restore_watch(struct filesystem *fs, struct inode *inode);
/* Removes the inode's watch, if it has one. */
void unwatch_inode(struct filesystem *fs, struct inode *inode);
/*
 * Returns true if a watch on the parent directory would miss changes to the file, because the file is a
 * directory or may have other names. A regular file with one name does not get its own watch until it is read.
 */
bool needs_own_watch(const struct inode *inode, const struct statx *status);
/* Returns true if every change to the file is reported by a watch on the inode or on its directory. */
bool is_change_detectable(const struct inode *inode, const struct statx *status);

/* watch-budget.c */

/* Drops a file from the remote cache, and removes its watch. */
void evict_file_watch(struct filesystem *fs, struct inode *inode);

/* other-writers.c */

/* Returns true if the file's watch is to report opens. */
bool can_detect_writers(const struct filesystem *fs, const struct inode *inode);
/* Handles IN_OPEN. */
void record_open_event(struct filesystem *fs, struct inode *inode);
/*
 * Opens and watches a regular file whose inode is open, without regard to the export policy. Use it for every such
 * open, so that the event is not taken for another process's. Returns a descriptor, or -1 with errno set.
 */
int open_file(struct filesystem *fs, struct inode *inode, int flags);
/* Invalidates the inode if another process may be changing the file through a mapping. */
void invalidate_if_being_written(struct filesystem *fs, struct inode *inode);

/* program-changes.c */

/* Returns true if the file could be a program or a shared library. */
bool may_be_program(const struct inode *inode);
/* Records that the remote node has read or opened a file, which it may be running. */
void record_program_use(struct filesystem *fs, struct inode *inode);
/* Remembers the hash that is sent for a block of a program, to tell later whether the content has changed. */
void record_block_hash(struct filesystem *fs, struct inode *inode, uint64_t index,
                       const uint8_t hash[HASH_BYTES]);
/*
 * Calls report_program_change if the file's status or the inotify event `mask`, which may be 0, shows new content.
 * Call it before updating the cached status.
 */
void report_if_overwritten(struct filesystem *fs, struct inode *inode, const struct statx *current,
                           uint32_t mask);
/* Makes the remote node kill the processes that run the file, because its content is gone. */
void report_program_change(struct filesystem *fs, struct inode *inode);

/* database-locks.c */

/* Records that another process has opened the file, in case it is a database that the remote node is using. */
void record_database_contention(struct locks *locks, const struct inode *inode);

/* open-inode.c */

/* Returns the inode with this nodeid, or NULL. The root inode of a mount is created on first use. */
struct inode *get_inode(struct filesystem *fs, uint64_t nodeid);
/*
 * Ensures that the inode's O_PATH descriptor is open. Returns 0 or an errno value, which is ESTALE if its name
 * now leads to another file. This may evict other descriptors, so a loop over many files must reopen its
 * directory in each iteration.
 */
int open_inode(struct filesystem *fs, struct inode *inode);
/*
 * Like open_inode, for a directory that is about to be searched. This triggers any automount, after which the
 * inode refers to the mounted directory.
 */
int enter_directory(struct filesystem *fs, struct inode *directory);
/*
 * Opens a regular file for I/O, subject to the export policy. Returns a descriptor that must be closed after
 * use, or -1 with errno set.
 */
int open_contents(struct filesystem *fs, struct inode *inode, int flags);
/*
 * Keeps a file readable for the remote processes that have it open, although its mode is about to forbid that.
 * The file server does not learn when they open or close it.
 */
void retain_read_access(struct filesystem *fs, struct inode *inode);
/* A path in /proc/self/fd. Unless the struct is stored, `text` lasts until the end of the full expression. */
struct fd_path {
	char text[32];
};
/* Returns the path through which a system call reaches the file of an open inode. */
struct fd_path proc_fd_path(const struct inode *inode);
/*
 * Calls statx(2) without following symlinks or triggering automounts. An empty `name` means `directory` itself.
 * Returns 0 or an errno value.
 */
int stat_file(int directory, const char *name, struct statx *status);

/* Like stat_file, with additional flags for statx(2). */
int stat_file_with_flags(int directory, const char *name, int flags, struct statx *status);
/* Returns the device number in `status`. */
dev_t device_of(const struct statx *status);

/* descriptor-cache.c */

/*
 * Closes the descriptors of the least recently used inodes, until enough descriptors are free for a request.
 */
void evict_descriptors(struct filesystem *fs);
/* Returns true if less than half of the worker's descriptors are in use. */
bool has_spare_descriptors(const struct filesystem *fs);
/* Returns true if the inode's descriptor is closed while no command runs, so that its filesystem can be unmounted. */
bool is_released_when_idle(const struct filesystem *fs, const struct inode *inode);
/* Makes all workers evict descriptors, because a new worker has reduced their share of the limit. */
void shrink_descriptor_caches(struct server *server);

/* locks.c */

/* Retries all blocked lock requests. Polling is necessary because no event signals that a lock was released. */
void retry_locks(struct filesystem *fs);
/* Returns the poll(2) timeout until the next retry, or -1 if no request is blocked. */
int lock_retry_timeout_ms(const struct locks *locks);

#endif
