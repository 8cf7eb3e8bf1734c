/*
 * `dsh-files mount`: the remote filesystem. It mounts the caller's files on a remote node with FUSE, passes the
 * kernel's requests through to the file server (`dsh-files serve`), and returns the responses.
 *
 * This header declares the state and functions that the files in this directory share.
 */
#ifndef DSH_FS_MOUNT_H
#define DSH_FS_MOUNT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "node/kernel/connections.h"
#include "node/cache/directory-cache.h"
#include "map.h"
#include "node/cache/disk-cache.h"
#include "node/cache/manifests.h"
#include "node/namespace/path-table.h"
#include "node/requests/pending-requests.h"
#include "node/kernel/recent-responses.h"
#include "node/writes/sparse-copy.h"
#include "wire/wire.h"
#include "node/writes/written-files.h"

/* A file handle that is open for writing, or that has been used for locking. */
struct handle {
	uint64_t id;
	/*
	 * Who has opened the file, for the requests that the kernel makes on its own, such as RELEASE. `thread` is the
	 * latest user, and `is_daemon` is true if any user was one.
	 */
	struct origin origin;
	/* The file, or its directory until it has been created. */
	uint64_t nodeid;
	/* True if the open created or truncated the file. */
	bool was_empty;
	/* True if the handle has written or locked since it was last flushed, so that close(2) must wait. */
	bool needs_flush;
	/* True if a write has failed (MESSAGE_WRITE_FAILED). */
	bool has_failed;
	/* The size of the acknowledged writes that no response has confirmed yet (write-behind.c). */
	size_t unconfirmed_bytes;
	/* The request whose response will confirm them, or 0, and whether it also flushes the handle. */
	uint64_t pending_request;
	bool is_flushing;
};

/* The open file handles that the file server knows, and the directory handles that use the readdir cache. */
struct handles {
	/* Two indexes of struct handle: by `id`, and by `pending_request`. */
	struct map by_id;
	struct map by_request;
	/* The sum over all handles. */
	size_t unconfirmed_bytes;
	/* The bytes of each filesystem's latest MESSAGE_WRITE_CREDIT, in place of a pointer. */
	struct map write_credits;
	/*
	 * The directories that have an open handle using the kernel's readdir cache, keyed by nodeid and mount.
	 */
	struct map cached_directories;
};

/* The number of closed files whose twins are retained. */
enum { RETAINED_TWINS_MAX = 16 };

/* The twins, which are copies of the cached pages of files that may have a shared mapping (twins.c). */
struct twins {
	struct map by_nodeid;
	/* The pending requests whose responses affect a twin, keyed by request ID. */
	struct map requests;
	/* The nodeids of the most recently closed files, latest first. */
	uint64_t retained[RETAINED_TWINS_MAX];
	struct copy_store store;
};

/* The body of NOTIFICATION_TWIN_EVICTION: the kernel has dropped the pages that it had before `generation`. */
struct twin_eviction {
	uint64_t nodeid;
	uint64_t generation;
};

/* The caller's IDs on the local node. */
struct caller_ids {
	uid_t user;
	/* The primary group, followed by the supplementary groups, in decimal and separated by commas. */
	const char *groups;
};

/* The state of the remote filesystem. */
struct remote_fs {
	struct connections connections;
	/* True if the system mounts pass changes on to the file server, which refuses them (server/session/recipe-refusals.h). */
	bool is_for_recipes;
	/* The socket to the watchdog. Only the main thread holds it, so it closes when that thread exits. */
	int watchdog_socket;
	/*
	 * The write end of a pipe that every thread holds open. End of file on the pipe tells the watchdog that
	 * the last thread has exited.
	 */
	int all_threads_lifeline;
	/* A pipe that reaches end of file if the syscall broker dies, or -1. */
	int broker_lifeline;
	/* Descriptors for the remote node's /proc and /dev. */
	int proc;
	int dev;
	/* As in struct hello. */
	uint32_t mapped_id_count;
	/* The pipe through which the notifiers pass the addresses of items to the main thread. */
	int notifier_pipe[2];
	struct wire wire;
	/* The thread that runs control commands. */
	struct notifier controller;
	/* The threads that mount the caller's filesystems. Only the second may block (staging.c). */
	struct notifier mounter;
	struct notifier in_place_mounter;
	/* The thread that finds the processes of a changed program, and the number of unfinished searches. */
	struct notifier program_searcher;
	size_t program_search_count;
	/* A descriptor for the command registry (command-registry.h). */
	int command_registry;
	/* The nodeids of the files that a process has locked. Closing any handle of such a file releases locks. */
	struct map locked;
	/* Each inode's mask of `enum inode_hint`, in place of a pointer. */
	struct map hints;
	struct handles handles;
	struct pending_requests pending;
	struct recent_responses recent;
	struct twins twins;
	struct written_files written;
	/*
	 * The files that may have been replaced by another file at the same path, while the kernel still caches
	 * the old dentry. The key is the nodeid. The value is the PID of the last process whose open failed
	 * with ESTALE, or an arbitrary non-NULL pointer if no open has failed yet.
	 */
	struct map replaced;
	/* The struct fuse_attr_out of each nodeid whose attributes arrived before any process requested them. */
	struct map prefetched;
	struct directory_cache directories;
	/*
	 * The number of requests forwarded so far. For each file, `last_writes` holds the value that
	 * `request_count` had when the file was last written. The array is indexed by a hash of the nodeid.
	 */
	uint64_t request_count;
	uint64_t last_writes[1024];
	struct disk_cache disk_cache;
	struct manifests manifests;
	/* The path table, keyed by nodeid. */
	struct map paths;
};

/* mount.c */

/*
 * Mounts and serves the remote filesystem, then exits the process when the file server disconnects. All forwarded
 * files become inaccessible at that point. Returns an exit status only if setup fails.
 */
int run_mount(struct caller_ids caller, bool is_for_recipes);

/* passthrough.c */

/* Reads and handles a batch of requests from one connection. Returns false if the filesystem was unmounted. */
bool handle_kernel_requests(struct remote_fs *fs, struct connection *connection);
/* Drops what the node has cached about an inode that a mount's kernel or the file server has forgotten. */
void forget_cached_inode(struct remote_fs *fs, uint64_t nodeid, bool is_system_mount);
/* Sends a request, or defers it behind those that it must follow. `command` becomes its `pid`. */
void send_or_defer_request(struct remote_fs *fs, struct fuse_in_header *header, uint32_t command);
/* Updates the caches for a deferred request that is about to be sent, as `on_commit` in struct fair_queue. */
void commit_deferred_request(void *fs, struct deferred_message *message);
/*
 * Caches attributes that the file server has pushed (sent without a request). Ignores them if a process on this
 * node has written to the file since the file server read them.
 */
void cache_pushed_attributes(struct remote_fs *fs, const struct pushed_attributes *pushed);
/* Drops a file's pushed attributes, because the file has changed or the kernel has evicted its inode. */
void drop_pushed_attributes(struct remote_fs *fs, uint64_t nodeid);
/* Returns true if this node may have changed the file after the file server had received `request_count` requests. */
bool has_changed_since(struct remote_fs *fs, uint64_t nodeid, uint64_t request_count);

/* deferred-requests.c */

/* Defers a command's request if it must wait. Returns false if it can be forwarded now. */
bool try_defer_request(struct remote_fs *fs, const struct fuse_in_header *header, uint32_t command);
/* Returns true if a READ or WRITE of the file is deferred. */
bool has_deferred_access(const struct remote_fs *fs, uint64_t nodeid);
/*
 * Fails and discards the deferred WRITE with this ID, if its process is being killed. As on a local disk, other signals
 * do not interrupt a write. Returns false if nothing was done.
 */
bool try_cancel_write(struct remote_fs *fs, uint64_t id);

/* fuse-device.c */

/*
 * Reads the next request into `bytes`, and makes its ID unique among all connections. Returns false and sets
 * errno if there is none.
 */
bool kernel_receive(struct remote_fs *fs, struct connection *connection, void *bytes, size_t capacity);
/* Delivers a complete FUSE response to the connection that made the request. */
void kernel_send(struct remote_fs *fs, const void *bytes, size_t length);
/* Queues the body of MESSAGE_INVALIDATE for each connection that may have cached the inode. */
void kernel_invalidate(const struct remote_fs *fs, const struct fuse_out_header *notification, size_t length);
/* Responds to `request`. `error` is a positive errno value, or 0. */
void kernel_respond(struct remote_fs *fs, const struct fuse_in_header *request, int error, const void *body,
                    size_t length);
/* Like kernel_respond, but a pending request stays pending (pending-requests.h). */
void kernel_respond_early(struct remote_fs *fs, const struct fuse_in_header *request, int error,
                          const void *body, size_t length);
/* Returns true if the response to this opcode starts with a struct fuse_entry_out. */
bool returns_entry(uint32_t opcode);
/* Returns the entry after `previous` in a READDIRPLUS response, or the first for NULL. Returns NULL at the end. */
struct fuse_direntplus *next_dirent(const void *body, size_t length, const struct fuse_direntplus *previous);
/* Returns true if the request came from a read-only mount of program directories. */
bool is_system_mount(const struct fuse_in_header *header);

/* fast-path.c */

/* Completes a request without a round trip if possible. Returns false if it must go to the file server. */
bool try_fast_path(struct remote_fs *fs, struct fuse_in_header *header);
/* Returns true if the file server has given the inode this hint. */
bool has_hint(const struct remote_fs *fs, uint64_t nodeid, enum inode_hint hint);
/* Sends MESSAGE_PREFETCH_OPENED. */
void report_open(struct remote_fs *fs, uint64_t nodeid, uint32_t command);

/* file-handles.c */

/* Returns the handle with this ID, or NULL. */
struct handle *handles_find(const struct handles *handles, uint64_t id);
/* Adds a handle for the inode and the origin of a pending request. */
struct handle *handles_add(struct remote_fs *fs, uint64_t id, const struct fuse_in_header *request);
/* Records the request whose response confirms the handle's open and its writes so far. NULL means none. */
void handles_await_response(struct handles *handles, struct handle *handle,
                            const struct fuse_in_header *request);
/* Inspects a response, which may be one that a handle awaits. */
void handles_record_response(struct handles *handles, const struct fuse_out_header *response, size_t length);
/* Frees a handle. */
void handles_remove(struct handles *handles, struct handle *handle);
/* Returns the response to OPENDIR. Pass the matching RELEASEDIR to handles_release_directory. */
struct fuse_open_out handles_open_directory(struct handles *handles, const struct fuse_in_header *request);
/*
 * Releases a directory handle, so that the next handle for that directory may use the kernel's readdir cache.
 */
void handles_release_directory(struct handles *handles, const struct fuse_in_header *request);

/* write-behind.c */

/* Prepares a WRITE for forwarding, and acknowledges it at once if that is safe. */
void prepare_write(struct remote_fs *fs, struct fuse_in_header *header, struct handle *handle);
/* Lets a GETATTR or SETATTR confirm its command's writes to the file, so that close(2) need not wait again. */
void flush_with_request(struct remote_fs *fs, const struct fuse_in_header *header);
/* Handles MESSAGE_WRITE_CREDIT. */
void set_write_credit(struct handles *handles, const struct write_credit *credit);
/* Handles MESSAGE_WRITE_FAILED for the handle with this ID. */
void record_write_failure(struct handles *handles, uint64_t id);

/* command-lookup.c */

/* How much of a thread's `status` file is read. */
enum { STATUS_BYTES = 4096 };
/*
 * Reads a thread's `status` file into `text`, and returns what follows `label`, or "". `proc` is the node's /proc.
 * Reading `stat` instead would wait for a process in execve(2), which may itself be waiting for this filesystem.
 */
const char *read_status_field(int proc, pid_t pid, const char *label, char text[STATUS_BYTES]);
/* Like read_status_field, but returns the field as a process ID, or 0. */
pid_t read_status_pid(int proc, pid_t pid, const char *label);
/* Finds the command to which a thread belongs. */
struct origin find_origin(const struct remote_fs *fs, pid_t thread);
/* Returns true for a write-back or a release. The PID in such a request, if any, is that of an arbitrary thread. */
bool is_made_by_kernel(const struct fuse_in_header *header);
/* Finds out who has made a request. `handle` is the one that it uses, or NULL. */
struct origin find_request_origin(const struct remote_fs *fs, const struct fuse_in_header *header,
                                  struct handle *handle);
/* Returns true if the supervisor has given up on the command or is gone, and the origin does not outlive that. */
bool is_command_canceled(const struct remote_fs *fs, const struct origin *origin);
/* Returns true if the origin's command is canceled, or a signal is terminating its thread. */
bool is_being_killed(const struct remote_fs *fs, const struct origin *origin);

/* twins.c */

/*
 * Inspects a request from the kernel. Appends the diffs to a write-back (block-diff.h), so the request's buffer
 * must hold MESSAGE_BYTES_LIMIT.
 */
void twins_record_request(struct remote_fs *fs, struct fuse_in_header *header);
/*
 * Inspects a response just before the kernel gets it. If the response opens a file, this may change it, and then
 * returns a copy of `body` in `changed`. Otherwise returns `body`.
 */
const void *twins_record_response(struct remote_fs *fs, const struct fuse_out_header *header,
                                  const void *body, struct create_response *changed);
/* Returns true if the file has a twin. Its pages must then enter the page cache through requests only. */
bool has_twin(const struct twins *twins, uint64_t nodeid);
/* Frees the copies of the pages that the kernel has dropped. */
void twins_finish_eviction(struct twins *twins, const struct twin_eviction *eviction);
/* Frees a file's twin, unless the file is open for reading and writing. */
void twins_forget(struct twins *twins, uint64_t nodeid);

/* running-programs.c */

struct program_search;

/* Handles MESSAGE_PROGRAM_CHANGED. Waits briefly for the search for processes, so that they are killed at once. */
void stop_changed_program(struct remote_fs *fs, const struct changed_program *program, size_t length);
/* Finds the processes that run the program. This may block. `proc` is the node's /proc. */
void search_for_program(int proc, struct program_search *search);
/* Kills the processes that a search has found, and reports them to the file server. */
void finish_program_search(struct remote_fs *fs, struct program_search *search);

/* watchdog.c */

/*
 * Forks the watchdog, a process that fails FUSE requests once the main thread has exited. Call it before
 * starting any thread. Returns false and sets errno on failure.
 */
bool watchdog_start(struct remote_fs *fs);
/* Sends the watchdog a copy of a connection's descriptor. Returns false and sets errno on failure. */
bool watchdog_add_device(const struct remote_fs *fs, int clone);
/*
 * Gives the calling thread a private descriptor table with only `descriptor` and what every notifier needs.
 * Returns false and sets errno on failure.
 */
bool unshare_notifier_descriptors(const struct remote_fs *fs, int descriptor);

/* namespace-usage.c */

/* Returns true if any process other than dsh's own uses the mount namespace. */
bool is_namespace_in_use(const struct remote_fs *fs);

/* user-namespace.c */

/*
 * Moves this process into a new mount namespace and a new user namespace. No user namespace is created if both
 * the caller and this process run as root. Returns false and sets errno on failure.
 */
bool enter_namespaces(struct remote_fs *fs, struct caller_ids caller);

/* mount-advice.c */

/* A property of this node that may prevent a mount, and what the user can do about it. */
struct mount_obstacle {
	const char *cause;
	const char *fix;
};

/* Returns the likeliest cause, should a mount fail. Call it before mounting, because new namespaces hide the evidence. */
struct mount_obstacle predict_mount_obstacle(struct caller_ids caller);
/* Prints one line with the step that failed, errno, and the fix. */
void report_mount_failure(const char *step, struct mount_obstacle obstacle);

/* mount-namespace.c */

/* Enters new namespaces, and starts the threads and the connections for `/`. Returns false after printing an error. */
bool namespace_create(struct remote_fs *fs, struct caller_ids caller);
/* Returns whether the privileged steps of namespace_create succeed. Leaves no files. The process must then exit. */
bool namespace_probe(struct caller_ids caller);
/*
 * Makes the caller's `/` the root of the mount namespace and mounts the node-local paths over it. Returns 0 or
 * an errno value. It accesses the FUSE mounts, so another thread must be serving them.
 */
int namespace_pivot_root(void);
/*
 * Runs a control command such as `caller PATH` (see MESSAGE_CONTROL). Returns 0 or an errno value. It accesses
 * the FUSE mounts, so another thread must be serving them.
 */
int namespace_run_control_command(const struct remote_fs *fs, const char *command);

/* bind-mounts.c */

/*
 * Bind-mounts `path` at `target`, unless it is already mounted there. `path` is resolved in `tree`, which
 * is `caller`, `system` or `node` (see mount-namespace.c). Returns 0 or an errno value.
 */
int bind_from_tree(const char *tree, const char *path, const char *target);
/* Returns the directory that holds a tree. The path may be relative to the hidden root. */
const char *get_tree_path(const char *tree);
/*
 * Bind-mounts `source` with its submounts. Later mounts propagate from the source, but not to it. Returns false
 * and sets errno on failure.
 */
bool bind_as_slave(const char *source, const char *target);
/*
 * Opens an absolute path with O_PATH, resolving the path and its symlinks as if the directory `root` were `/`.
 * Returns a descriptor that must be closed after use, or -1 with errno set.
 */
int open_in_root(const char *root, const char *path);

/* gpu-drivers.c */

/* Fills /.dsh/gpu with symlinks to the node's GPU driver files, if it has any. */
void link_gpu_drivers(void);

#endif
