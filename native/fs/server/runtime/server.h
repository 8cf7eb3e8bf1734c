/*
 * `dsh-files serve`: the file server. It performs the remote kernel's requests with the permissions of the
 * "local user", who invoked dsh, and invalidates that kernel's caches when files change. There is one file
 * server for each remote node.
 *
 * The main thread exchanges messages with the remote node and the agent, and never waits for a disk. It passes
 * each request to the worker thread of the filesystem concerned (filesystem.h). This header declares the state
 * that all threads share.
 */
#ifndef DSH_SERVER_H
#define DSH_SERVER_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "server/access/export-policy.h"
#include "server/access/identity.h"
#include "map.h"
#include "server/cache/watch-ledger.h"
#include "wire/wire.h"

/* This server's part of the user's inotify(7) limits (watch-budget.c). */
struct watch_budget {
	struct ledger ledger;
	bool has_joined;
	/* What all of the user's file servers may use together. */
	size_t instance_share;
	size_t watch_share;
	/* The watches in use, and how many of them are on directories. */
	size_t count;
	size_t directory_count;
	/* The watches that the ledger records for this server, never fewer than `count`. */
	size_t claim;
	/* How many watches this server should have at most, given the claims of the others. */
	size_t limit;
	/* The earliest time for the next prune, and the pause that leads up to it. */
	int64_t next_prune_ms;
	int64_t prune_pause_ms;
};

/* The inotify(7) instance that all workers share, because a user may have only a few (watches.c). */
struct watches {
	/* The descriptor, or -1 while none is available. The remote kernel may then cache nothing. */
	int inotify;
	/* The struct filesystem that owns each watch descriptor. */
	struct map owners;
	struct watch_budget budget;
	/* The number of events that have been queued for workers. */
	uint64_t event_count;
};

/* The state of the file server. */
struct server {
	/* The members up to `lock` are constant once requests arrive, or need no lock. */
	struct export_policy policy;
	struct identity identity;
	/* The status of the local user's home directory. */
	struct statx home_status;
	/* The process's limit on open descriptors, and the number of workers that share it. */
	int descriptors_max;
	atomic_uint worker_count;
	/* The total size of all tasks that have not finished. */
	atomic_size_t backlog_bytes;
	/* The number of requests received from the remote node. Only the main thread uses it. */
	uint64_t request_count;
	/* True while a control command waits for workers, which must then report their progress (control.c). */
	atomic_bool has_barriers;
	/* The number of the latest check for other writers (other-writers.c). Only the main thread uses it. */
	uint64_t writer_check_count;
	/* The number of MESSAGE_PROGRAM_CHANGED that the remote node has yet to respond to. */
	atomic_uint pending_program_changes;
	/* The number of changes that were made by processes that belong to no command (journal.h). */
	_Atomic uint64_t unattributed_change_count;
	/* True if all commands are recipe commands, whose changes to system directories reach the server. */
	bool is_for_recipes;
	/* Whether lookups of watched mount points count, and the path of the first that has, or NULL (mount-points.c). */
	atomic_bool is_watching_mounts;
	const char *_Atomic entered_mount;
	/* An eventfd(2) that wakes the main thread. */
	int wakeup;

	/* Guards the remaining members. No thread holds it during a system call that may block. */
	pthread_mutex_t lock;
	/* The connection to the remote node. Only the main thread receives, and it needs no lock for that. */
	struct wire wire;
	/* Signaled when the send queue is no longer congested. */
	pthread_cond_t can_send;
	/* The number of invalidations sent. */
	_Atomic uint64_t invalidation_count;
	/* The filesystems, indexed by their number. */
	struct filesystem **filesystems;
	size_t filesystem_count;
	struct mount *mounts;
	struct mount_table_entry *mount_table;
	/* Atomic, because workers read the list without the lock. */
	struct mount_point *_Atomic mount_points;
	struct watches watches;
	/* The struct command for each ID (commands.h). */
	struct map commands;
	/* The granted locks whose responses wait for local changes (lock-response.c). */
	struct lock_response *lock_responses;
	/* The records of failed writes, keyed by inode number (failed-writes.c). */
	struct map failed_writes;
};

/* serve.c */

/*
 * Runs the file server, and exits the process when the agent or the remote node disconnects. `argv` is the home
 * directory, followed by the remote shell command that starts `dsh-files mount`. Returns an exit status only if
 * setup fails.
 */
int run_server(char *const argv[], bool is_for_recipes);

/* remote-shell.c */

/* Starts the remote shell. Returns a socket connected to its stdin and stdout, or -1 with errno set. */
int start_remote_shell(char *const argv[]);

/* output.c */

/* Queues a message for the remote node, like wire_send. Any thread may call this function. */
void send_message(struct server *server, enum message_type type, const void *header, size_t header_length,
                  const void *rest, size_t rest_length);
/* Like send_message, for a message with a file's content. Later messages may overtake it (fair-queue.h). */
void send_content(struct server *server, struct message_label label, const void *header, size_t header_length,
                  const void *content, size_t length);
/* Keeps later messages from overtaking a file's content. Call it before reporting any change to the file. */
void expedite_content(struct server *server, uint64_t nodeid);
/* Writes queued messages without blocking. For the main thread. Returns false if the node has disconnected. */
bool flush_messages(struct server *server);
/*
 * Writes queued messages, and waits while the send queue is congested. For workers. Returns false if it has stopped
 * waiting because of `is_interrupted`, whose setter must signal `can_send`.
 */
bool flush_worker_messages(struct server *server, const atomic_bool *is_interrupted);
/* Makes the main thread run its event loop once more. */
void wake_main_thread(const struct server *server);
/*
 * Writes a line to the agent, as control.c describes. Masks control characters, for the user's terminal. A line with
 * a nonzero ID stays buffered until complete_barriers flushes it.
 */
__attribute__((format(printf, 2, 3))) void send_to_agent(uint32_t id, const char *format, ...);

/* Like send_to_agent with the ID 0, for an event that can wait until the next response is flushed. */
void queue_agent_event(const char *kind, uint32_t command, const char *text);
/* Sends the buffered lines to the agent, unless all of them come from queue_agent_event. */
void flush_agent_lines(void);

/* route.c */

/* Passes a MESSAGE_REQUEST to the worker that owns its inode. Returns false on a protocol violation. */
bool route_request(struct server *server, const uint8_t *bytes, size_t length);
/* Passes a MESSAGE_PREFETCH_OPENED to the worker that owns the inode. */
void route_prefetch_hit(struct server *server, const struct opened_file *opened);

/* prefetch.c */

/* Sends the node the listings along an absolute path, and the hashes of the file at its end, in the background. */
void queue_prefetch(struct server *server, const char *path, bool is_system_mount);

/* stand-in.c */

/* Starts a stand-in for each blocked worker that has local changes. Returns when to call again, or NEVER. */
int64_t start_stand_ins(struct server *server);

/* lock-response.c */

/* Sends the responses whose local changes have been handled. Returns true if others are still waiting. */
bool send_due_lock_responses(struct server *server);

/* mount-table.c */

/* An entry of mountinfo (proc(5)). */
struct mount_table_entry {
	struct mount_table_entry *next;
	uint64_t id;
	dev_t device;
	bool is_autofs;
	/* True for network filesystems and automounters, whose servers may stop responding. */
	bool may_hang;
	/* True if the filesystem's root is mounted, not one of its directories or files. */
	bool is_whole_filesystem;
	char path[];
};

/* Reads the mount table, and invalidates the paths that have changed. Call it after each mount or unmount. */
void read_mount_table(struct server *server);

/* mounts.c */

/* Registers `/` and its filesystem. Returns 0 or an errno value. */
int add_root_mount(struct server *server);
/* Retires the mounts that depended on a removed entry of the mount table. The caller must hold the lock. */
void retire_mounts(struct server *server, const struct mount_table_entry *removed);
/* Queues an `enum path_event` for the workers that may have cached `path`. The caller must hold the lock. */
void queue_path_event(struct server *server, const char *path, uint32_t event);

/* mount-points.c */

/*
 * Adds a synthetic mount point, with any ancestor directories that it needs. A synthetic mount point is an
 * empty placeholder on which the remote node mounts a node-local directory or file.
 */
void add_mount_point(struct server *server, const char *path, bool is_directory);
/* Adds a mount point for a directory whose first use the journals must reflect. */
void add_watched_mount_point(struct server *server, const char *path);
/* Adds the mount points for the paths that are always node-local, such as /proc. */
void add_default_mount_points(struct server *server);
/* Adds mount points for the system directories that the local node lacks. */
void add_system_mount_points(struct server *server);

/* descriptor-cache.c */

/* Raises the soft RLIMIT_NOFILE to the hard limit, and returns it. */
int raise_descriptor_limit(void);
/*
 * Asks the workers to close the inodes that are not being written, so that their filesystems can be unmounted.
 * Inodes on the mounts of `/` and of the home directory stay open.
 */
void release_descriptors(struct server *server, int64_t deadline_ms);
/* Returns true if every worker has done so, except those that have missed a deadline. */
bool are_descriptors_released(struct server *server);

/* other-writers.c */

/* Asks the workers to invalidate the files that other processes have open for writing. Returns the check's number. */
uint64_t start_writer_checks(struct server *server);
/* Returns true if every worker has done so, except those that have missed a deadline. */
bool are_writers_checked(struct server *server, uint64_t check);

/* program-changes.c */

/* Handles MESSAGE_PROGRAM_KILLED, whose body starts at `id`. Returns false on a protocol violation. */
bool on_program_killed(struct server *server, const uint32_t *id, size_t length);

/* watch-budget.c */

/* Reads the user's inotify limits, and creates the instance if they allow it. */
void init_watches(struct server *server);
/*
 * Adapts to the user's other file servers. The main thread calls it periodically. It never waits for a disk. Returns
 * false if this server still has too many watches.
 */
bool balance_watches(struct server *server);
/* Counts one more watch. Returns false if there is no room for it now. */
bool reserve_watch(struct server *server, bool is_directory);
/* Returns true if at least half of the watches are free, and plenty, so that files may be watched before they are needed. */
bool has_spare_watches(struct server *server);
/* Undoes a successful reserve_watch. */
void release_watch(struct server *server, bool is_directory);

/* watches.c */

/* Reads all pending inotify events, and queues each for the worker that owns its watch. */
void distribute_events(struct server *server);
/* Returns true if the workers have handled the first `count` events. The caller must hold the lock. */
bool are_events_handled(const struct server *server, uint64_t count);

#endif
