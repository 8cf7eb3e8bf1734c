/* A FUSE request from the remote kernel, the handlers for each opcode, and the helpers that they share. */
#ifndef DSH_FS_REQUEST_H
#define DSH_FS_REQUEST_H

#include <fcntl.h>

#include "server/state/handles.h"

/* A request in progress, with the buffer for its response. */
struct request {
	struct task *task;
	/* The command that made the request. */
	struct command *command;
	const struct fuse_in_header *header;
	/* The opcode's structure from <linux/fuse.h>. */
	const void *in;
	/*
	 * The names or data that follow that structure. read_and_check_name advances `payload` past each name.
	 */
	const uint8_t *payload;
	size_t payload_length;
	/* The inode that the request addresses. For RELEASE, it may be NULL. */
	struct inode *inode;
	/* The body of the response, with a capacity of DATA_BYTES_MAX. */
	void *out;
	size_t out_length;
};

/* The results of a handler, besides 0 and errno values. */
enum {
	/* The request takes no response, or the response is sent separately. */
	NO_RESPONSE = -1,
	/* The request will run again (offload_call, do_fetch). */
	SUSPENDED = -2,
};

/* Handles one request. Returns 0, an errno value for the response, NO_RESPONSE or SUSPENDED. */
typedef int request_handler(struct filesystem *fs, struct request *request);

/* Handles LOOKUP (lookup.c). */
request_handler do_lookup;
/* Handle READLINK; MKNOD, MKDIR, SYMLINK and LINK; UNLINK and RMDIR; and RENAME (directory-operations.c). */
request_handler do_readlink, do_make_entry, do_remove, do_rename;
/* Handles READDIR and READDIRPLUS (readdir.c). */
request_handler do_readdir;
/* Handles OPCODE_LIST (listings.c). */
request_handler do_list;
/* Handle GETATTR, SETATTR and STATFS (attributes.c). */
request_handler do_getattr, do_setattr, do_statfs;
/* Handle GETXATTR, LISTXATTR, and SETXATTR and REMOVEXATTR (xattrs.c). */
request_handler do_getxattr, do_listxattr, do_change_xattr;
/* Handle READ and LSEEK (file-read.c). */
request_handler do_read, do_lseek;
/* Handles OPCODE_FETCH (file-blocks.c). */
request_handler do_fetch;
/* Handle OPEN, CREATE, TMPFILE and RELEASE (file-open.c). */
request_handler do_open, do_create, do_tmpfile, do_release;
/* Handle WRITE, FLUSH and FALLOCATE (file-write.c). */
request_handler do_write, do_flush, do_fallocate;
/* Handle FSYNC and FSYNCDIR, and SYNCFS_IOCTL and SYNC_IOCTL (fsync.c). */
request_handler do_fsync, do_syncfs;
/* Handles GETLK, SETLK and SETLKW (locks.c). */
request_handler do_lock;
/* Handle flock(2) on a directory, and the RELEASEDIR that ends the lock (directory-flock.c). */
request_handler do_directory_flock, do_releasedir;

/* directory-flock.c */

/* Takes the locked directories away from fenced commands, and unlocks them unless the fence keeps files. */
void release_fenced_directories(struct filesystem *fs);

/* request-order.c */

/* Queues a request for the worker of `fs`, behind its command's earlier writes to any filesystem. */
void post_request(struct filesystem *fs, struct task *task);
/* Returns true if any acknowledged write of the command is still queued. */
bool has_pending_writes(struct server *server, const struct command *command);
/* Frees a task that post_request has queued. */
void finish_request(struct server *server, struct task *task);

/* dispatch.c */

/* Returns true if the request changes a file or a name. */
bool is_change_request(const struct request *request);
/* Returns true if the response is a MESSAGE_ORDERED_RESPONSE. */
bool has_ordered_response(uint32_t opcode);
/* Returns true for the opcodes that close a file or a directory. */
bool is_closing(uint32_t opcode);
/* Handles the FUSE request in `task`, whose header route_request has checked, and queues the response. */
task_function dispatch_request;

/* offload.c */

/* A system call on `descriptor`, or on `name` in that directory. Returns 0 or an errno value. */
typedef int offload_function(int descriptor, const char *name);
/*
 * Runs `call` in another thread, closes `descriptor`, and then runs the request's handler again, with the result
 * in its task. `name` is NULL or part of the request. Returns SUSPENDED, which the handler must return at once.
 */
int offload_call(struct filesystem *fs, struct request *request, offload_function *call, int descriptor,
                 const char *name);

/* request.c */

/* Queues the response to a request. `error` is a positive errno value, or 0; an error response has no body. */
void send_response(struct server *server, const struct fuse_in_header *header, int error, const void *body,
                   size_t length);
/* Sets the length of the response body, and returns the zeroed buffer for it. */
void *init_response(struct request *request, size_t length);
/*
 * Consumes the request's next name and opens `directory`. Then checks that the export policy allows the name to
 * be looked up or, with `is_change`, to be modified. Returns 0 or an errno value.
 */
int read_and_check_name(struct filesystem *fs, struct request *request, struct inode *directory,
                        bool is_change, const char **name);

/* lookup.c */

/* Resolves a name, fills in `out` and increments the inode's lookup count. Returns 0 or an errno value. */
int lookup_entry(struct filesystem *fs, struct inode *directory, const char *name,
                 struct fuse_entry_out *out);

/* readdir.c */

/*
 * Reads an open directory into its snapshot. Returns 0, EFBIG if it has more than `names_max` names, or another errno
 * value. After an error the old snapshot remains, so that a partial listing is never mistaken for the whole directory.
 */
int refresh_snapshot(struct filesystem *fs, struct inode *directory, size_t names_max);

/* mount-points.c */

/* Returns true if a lookup of the name would count as the use of a watched mount point. */
bool is_watched_mount_point(const struct filesystem *fs, const struct inode *directory, const char *name);
/* Returns the name of the next synthetic mount point in the directory at `path`, or NULL. `*cursor` starts as NULL. */
const char *next_mount_point_name(const struct server *server, const char *path,
                                  const struct mount_point **cursor);
/*
 * Returns the synthetic mount point for `name` in `directory`, or NULL. `has_real_directory` says that the
 * local node has a directory of that name. The result is then NULL if the name is only an ancestor of a mount
 * point, because the real directory serves as that ancestor.
 */
struct mount_point *find_mount_point(const struct filesystem *fs, const struct inode *directory,
                                     const char *name, bool has_real_directory);
/* Fills in the LOOKUP response for a mount point, and increments its lookup count. */
void lookup_mount_point(struct filesystem *fs, struct mount_point *mount_point, struct fuse_entry_out *out);
/* Looks up /run/media as a mount of its own, because the rest of /run is not exported. Returns 0 or ENOENT. */
int lookup_media_directory(struct filesystem *fs, struct fuse_entry_out *out);
/* Handles any request that addresses a synthetic mount point. */
request_handler handle_mount_point_request;

/* file-read.c */

/*
 * Opens the request's file in order to send its content or hashes, and makes sure that the node will learn of later
 * changes. `handle_id` may be 0. Returns a descriptor that must be closed after use, or -1 with errno set.
 */
int begin_read(struct filesystem *fs, const struct request *request, uint64_t handle_id);
/*
 * Like begin_read, for a file that no process has asked for. It fails for a file that is private, is being written,
 * has a failed write or gets no watch.
 */
int begin_speculative_read(struct filesystem *fs, struct inode *inode);
/* Records that a process of the command with this ID, which may be 0, reads or runs the file. */
void record_read(struct filesystem *fs, struct inode *inode, uint32_t command);
/* Like pread(2), but returns less than `length` only at the end of the file. */
ssize_t read_fully(int descriptor, void *bytes, size_t length, uint64_t offset);
/* Pushes the file's attributes, which the kernel requests after a read in order to get the new atime. */
void push_attributes_after_read(struct filesystem *fs, struct inode *inode, int descriptor);

/* file-blocks.c */

/* What is pushed of a file: its hashes, with or without BLOCKS_LIKELY, or also its content. */
enum push_kind { PUSH_HASHES, PUSH_LIKELY_HASHES, PUSH_CONTENT };
/* Pushes a file of at most DATA_BYTES_MAX. Overwrites the response buffer. Returns false if nothing was sent. */
bool push_small_file(struct filesystem *fs, struct inode *inode, uint32_t command, enum push_kind kind);
/*
 * Queues a task that pushes a file's hashes, upon which the node fetches what it lacks of a small file. The file is
 * expected to be read through the kind of mount that `is_system_mount` names.
 */
void push_file(struct filesystem *fs, const struct inode *inode, uint32_t command);

/* readahead.c */

/* Pushes the files that may be read after `inode`. `has_content` says that the node has asked for its content too. */
void push_readahead(struct filesystem *fs, const struct inode *inode, uint32_t command, bool has_content);

/* remote-changes.c */

/* Sends the inode's cached attributes to the remote node, before the remote kernel requests them. */
void push_attributes(struct filesystem *fs, struct inode *inode);

/* write-back.c */

/*
 * Stores the changed bytes of a WRITE with FUSE_WRITE_CACHE through the handle's open descriptor. Uses the response
 * buffer as scratch space. Returns 0 or an errno value.
 */
int store_write_back(struct filesystem *fs, const struct request *request, const struct handle *handle);

/* database-locks.c */

/* The state of a lock request that waits for another machine to close a database. It starts out zeroed. */
struct gate_wait {
	int64_t start_ms;
	bool is_announced;
};

/*
 * Prepares an fcntl(2) lock through `descriptor`. If the lock attaches to a database, takes that database's gate
 * for `command`, and moves `range`. `command` is NULL if the lock is only being tested. Returns 0, EBUSY if
 * another machine is using the database, or another errno value.
 */
int pass_database_gate(struct filesystem *fs, struct inode *inode, int descriptor, struct flock *range,
                       struct command *command);
/* Lets other machines use the databases to which no remote process is attached any more. */
void release_unused_gates(struct locks *locks);
/* Returns true if the remote node holds the gate of this file. */
bool has_database_gate(const struct locks *locks, const struct inode *inode);
/* Tells a command why its lock on `byte` has to wait, when that is due. Returns false if the wait has timed out. */
bool keep_waiting_for_gate(struct gate_wait *wait, const struct inode *inode, off_t byte,
                           const struct command *command);
/* Returns the time until send_gate_notices has work, or -1. */
int gate_notice_timeout_ms(const struct locks *locks);
/* Tells the commands that have kept another machine out of a database for a while. */
void send_gate_notices(struct locks *locks);

/* lock-response.c */

/* Sends a successful response to SETLK, SETLKW or DIRECTORY_FLOCK_IOCTL, possibly later and from another worker. */
void send_lock_response(struct server *server, const struct fuse_out_header *header, const void *body);

/* locks.c */

/* Releases a lock owner's locks on a file, because the owner has closed the file. */
void drop_locks(struct filesystem *fs, uint64_t nodeid, uint64_t owner);
/*
 * Releases the locks that were taken through a file handle. This is needed for a read-only handle, because the
 * file server learns only from the RELEASE request that such a handle was closed.
 */
void drop_handle_locks(struct filesystem *fs, uint64_t handle);
/* Takes the locks away from fenced commands, and releases them unless the fence keeps files. */
void release_fenced_locks(struct filesystem *fs);
/* Fails the blocked lock request `unique` with EINTR, because the remote process was interrupted. */
void interrupt_lock_request(struct filesystem *fs, uint64_t unique);

#endif
