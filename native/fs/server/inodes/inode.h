/*
 * The objects that mirror those of the remote kernel: inodes, dentries (directory entries) and handles. They belong
 * to the worker of their filesystem. A "nodeid" is FUSE's ID for an inode, and has nothing to do with cluster nodes.
 */
#ifndef DSH_SERVER_INODE_H
#define DSH_SERVER_INODE_H

#include <sys/stat.h>

#include "directory-snapshot.h"
#include "inode-state.h"
#include "list.h"

/* A file or directory that the remote kernel holds a reference to. */
struct inode {
	/* The FUSE node ID and lookup count, as in <linux/fuse.h>. */
	uint64_t nodeid;
	uint64_t nlookup;
	/* The inode's names, newest first. The inode is reopened through the first name. */
	LIST_OF(struct dentry) dentries;
	/* For a directory, the dentries in it, newest first. */
	LIST_OF(struct dentry) children;
	/* For a directory, its entries as they were last read. */
	struct snapshot listing;
	/* The "cached status": the one that was last sent to the kernel. */
	struct statx status;
	/*
	 * The next inode that has the same inode number but is a different file, such as one on another
	 * filesystem.
	 */
	struct inode *next_same_ino;
	/* The inode's key in `by_ino`. The number in its status may change, as after a copy-up on overlayfs. */
	uint64_t hashed_ino;
	/* The LRU list that contains the inode, or NULL, and its neighbors in that list. */
	struct {
		struct lru_list *list;
		LIST_LINK(struct inode) link;
	} lru;
	/* An O_PATH descriptor, or -1. After retain_read_access, it is open for reading instead. */
	int descriptor;
	/* The handles through which the file is open for writing (handles.h). */
	struct handle *handles;
	/*
	 * The synthetic mount point that the inode stands for, or NULL for a real file. It is a placeholder on which
	 * the remote node mounts a node-local path (mount-points.c).
	 */
	const struct mount_point *mount_point;
	/* The mount whose root the inode is, or NULL. Such an inode has no dentry, and is never freed. */
	const struct mount *mount;
	/* True for an automounter's directory, in which a lookup may wait for a mount. */
	bool is_autofs;

	struct remote_copy remote;
	struct inode_watch watch;
	struct inode_epochs epochs;
	struct inode_program program;
	struct inode_access access;
	struct inode_origin origin;
	struct inode_prefetch prefetch;
	struct directory_readahead readahead;
};

/* A name in a directory, as of its last lookup. */
struct dentry {
	struct inode *directory;
	/* The name's inode, or NULL for a negative dentry: the kernel has cached that the name does not exist. */
	struct inode *inode;
	/* The mount that takes the place of `inode` if the name leads to another filesystem, or NULL. */
	const struct mount *mount;
	struct dentry *hash_next;
	/* The neighbors in the inode's `dentries`. */
	LIST_LINK(struct dentry) aliases;
	/* The neighbors in the directory's `children`. */
	LIST_LINK(struct dentry) siblings;
	/* True if the remote node has created the name, and so knows about it (listings.c). */
	bool is_created_remotely;
	char name[];
};

/* A file that a remote process has opened for writing. */
struct handle {
	/* FUSE's `fh`, which is the ID of the request that opened the file. */
	uint64_t id;
	struct inode *inode;
	/* The inode's next handle. */
	struct handle *next;
	/* The command that opened the file, and to which the handle's errors go. */
	struct command *command;
	/* The flags for open(2), and the descriptor, which is -1 after an eviction (state/handles.h). */
	int flags;
	int descriptor;
	/* True if the open created or truncated the file, so that writing destroys no earlier data. */
	bool was_empty;
	/* True if the handle has been written since the last FLUSH. */
	bool is_dirty;
	/* The errno value of the first failed write, with which every later write, fsync and close fails. */
	int error;
};

/* A list of inodes, least recently used first. */
struct lru_list {
	LIST_OF(struct inode);
	size_t count;
};

#endif
