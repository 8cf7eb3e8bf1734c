/* Keeps each worker within its share of the descriptor limit, and lets idle filesystems be unmounted. */
#ifndef DSH_SERVER_DESCRIPTOR_CACHE_H
#define DSH_SERVER_DESCRIPTOR_CACHE_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* The ID that stands for the agent among the users of a filesystem. No command has it. */
#define DISK_HOLDER_ID UINT32_MAX

/* What the caches of all workers go by. It is constant once requests arrive. */
struct descriptor_limits {
	/* The process's limit on open descriptors. */
	int count_max;
	/* The status of the local user's home directory, whose mount may stay busy. */
	struct statx home_status;
};

/* The descriptors of one filesystem, apart from what its inode table records. */
struct descriptor_cache {
	/* The descriptors that cannot be evicted: those of locks, and of system calls in threads of their own. */
	size_t lock_count;
	unsigned offload_count;
	/* The IDs of the running commands that have used the filesystem. Only the main thread accesses the set. */
	struct map users;
	/* True if `users` is not empty. */
	atomic_bool is_in_use;
	/* True if an inode has been opened that release_if_unused would close. */
	atomic_bool has_releasable_inodes;
	/* The time after which the agent stops waiting, while the worker has yet to act on release_descriptors. */
	_Atomic int64_t release_deadline_ms;
};

/* Raises the soft RLIMIT_NOFILE to the hard limit, and returns it. */
int raise_descriptor_limit(void);
/* Returns true if the worker uses more than its share of the descriptor limit. */
bool is_short_of_descriptors(const struct filesystem *fs);
/* Returns true if less than half of the worker's descriptors are in use. */
bool has_spare_descriptors(const struct filesystem *fs);
/*
 * Closes the descriptors of the least recently used inodes, until enough descriptors are free for a request.
 */
void evict_descriptors(struct filesystem *fs);
/* Makes all workers evict descriptors, because a new worker has reduced their share of the limit. */
void shrink_descriptor_caches(struct server *server);
/* Returns true if the inode's descriptor is closed while no command uses its filesystem, which can then be unmounted. */
bool is_released_when_idle(const struct filesystem *fs, const struct inode *inode);
/* Records, on the main thread, that a command uses the filesystem. Ignores the late requests of a finished one. */
void add_filesystem_user(struct filesystem *fs, uint32_t command_id);
/* Makes DISK_HOLDER_ID a user of the filesystem that is mounted at `path`, if the node has used it. */
void hold_disk(struct server *server, const char *path);
/*
 * Closes the inodes that are not being written if no command uses the filesystem, so that it can be unmounted.
 * Inodes on the mounts of `/` and of the home directory stay open.
 */
void release_if_unused(struct filesystem *fs);
/* Makes all workers close what they can, unless a command has started meanwhile. */
void empty_descriptor_caches(struct server *server);
/* Ends a command's use of all filesystems, and asks the workers of the unused ones to close their inodes. */
void release_descriptors(struct server *server, uint32_t command_id, int64_t deadline_ms);
/* Returns true if every worker has done so, except those that have missed a deadline. */
bool are_descriptors_released(struct server *server);

#endif
