/*
 * The context that all threads of the file server share. The main thread exchanges messages with the remote node
 * and the agent, and never waits for a disk. Each filesystem has a worker thread (filesystem.h).
 */
#ifndef DSH_SERVER_H
#define DSH_SERVER_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* The file server. It acts with the permissions of the "local user", who invoked dsh. */
struct server {
	/* True if all commands are recipe commands, whose changes to system directories reach the server. */
	bool is_for_recipes;
	/* True while none of the user's processes runs in the mount. */
	atomic_bool is_suspended;
	/* True if something has gone uncached because of the user's inotify limits, and once a command has been told. */
	atomic_bool lacks_watches;
	atomic_bool has_reported_watch_limit;
	/* True while a control command waits for workers, which must then report their progress. */
	atomic_bool has_barriers;
	/* The number of MESSAGE_PROGRAM_CHANGED that the remote node has yet to respond to. */
	atomic_uint pending_program_changes;
	/* When the node was last told to evict its unused dentries, or 0. */
	_Atomic int64_t last_prune_ms;
	/* An eventfd(2) that wakes the main thread. */
	int wakeup;
	/* The number of filesystems that have been used, and the total size of their unfinished tasks. */
	atomic_uint worker_count;
	atomic_size_t backlog_bytes;
	/*
	 * The lock for the mailboxes, and whatever must change together with them. It is never held during a blocking
	 * call.
	 */
	pthread_mutex_t lock;
	/* The filesystems, ordered by number. The list only grows, so reading it needs no lock. */
	struct filesystem *_Atomic filesystems;
	/* Allocates a filesystem with the state of all layers. */
	struct filesystem *(*create_filesystem)(struct server *server, uint64_t number);

	/* The state of the modules, from the lowest layer up. Each is opaque without its module's header. */
	struct id_map *ids;
	struct output *output;
	struct command_table *commands;
	struct inotify_instance *inotify;
	struct watch_budget *watch_budget;
	struct mounts *mounts;
	struct mount_points *mount_points;
	struct descriptor_limits *descriptor_limits;
	struct export_policy *policy;
	struct pid_names *pid_names;
	struct lock_response *lock_responses;
	struct failed_writes *failed_writes;
};

/* Adds a filesystem, whose worker starts with its first task. The caller must hold the server's lock. */
struct filesystem *add_filesystem(struct server *server);
/* Returns the filesystem to which a nodeid belongs, or NULL. */
struct filesystem *find_filesystem(const struct server *server, uint64_t nodeid);
/* Makes the main thread run its event loop once more. */
void wake_main_thread(const struct server *server);

#endif
