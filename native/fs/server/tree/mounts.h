/* The local node's mount table, and the mounts that lookups have reached. */
#ifndef DSH_SERVER_MOUNTS_H
#define DSH_SERVER_MOUNTS_H

#include <sys/types.h>

#include "server/runtime/filesystem.h"
#include "server/runtime/server.h"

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
	/* The mount's path, identity and state, which are private to this layer. */
	char *path;
	dev_t device;
	uint64_t id;
	bool is_unmounted;
};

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

/* The registered mounts, and the kernel's mount table as it was last read. The server's lock guards both. */
struct mounts {
	struct mount *first;
	struct mount_table_entry *table;
};

/* Returns true if a registered mount is still mounted, and is the one that `wanted` describes. */
bool is_same_mount(const struct mount *mount, const struct mount *wanted);
/* Returns the registered mount that matches `wanted`, adding it if necessary. The caller must hold the lock. */
struct mount *register_mount(struct server *server, struct mount wanted);
/* Registers `/` and its filesystem. Returns 0 or an errno value. */
int add_root_mount(struct server *server);
/* Returns the mount whose root has this nodeid, or NULL. */
const struct mount *find_mount(struct server *server, uint64_t nodeid);
/* Opens a mount's root with O_PATH and `flags`. Returns a descriptor, or -1 with errno set. */
int open_mount(const struct mount *mount, int flags);
/* Records that the filesystem has been unmounted everywhere. The caller must hold the server's lock. */
void retire_filesystem(struct filesystem *fs);
/* Queues an `enum path_event` for the workers that may have cached `path`. The caller must hold the lock. */
void queue_path_event(struct mounts *mounts, const char *path, uint32_t event);
/* Reads the mount table, and invalidates the paths that have changed. Call it after each mount or unmount. */
void read_mount_table(struct server *server);

#endif
