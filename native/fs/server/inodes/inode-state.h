/*
 * The parts of an inode that the layers above the inode table maintain. Each starts out zeroed, except for the
 * watch's ID.
 */
#ifndef DSH_SERVER_INODE_STATE_H
#define DSH_SERVER_INODE_STATE_H

#include <stdbool.h>

#include "kernel-abi.h"
#include "map.h"

/* What the remote node holds of the file (cache/invalidation.h). */
struct remote_copy {
	/* True if the kernel has received attributes or content since the last invalidation. */
	bool is_cached;
	/* True if the remote kernel may have cached content, because it has read the file. */
	bool is_read;
	/* True if the node has had content, hashes or an unwatched listing since the last invalidation. */
	bool has_content;
	/* True if the node has content from a time when a further change could have left the status as it was. */
	bool is_racy;
	/* True if the file has been used through a read-only mount of program directories. */
	bool is_on_system_mount;
	/* True if the node's directory cache may refer to the inode, and so needs MESSAGE_FORGOTTEN. */
	bool is_in_directory_cache;
	/* The mask of `enum inode_hint` that the remote node has been sent. */
	uint32_t hints;
	/* The mounts for which the node holds the directory's listing, and how many changes it survives. */
	enum { LISTED_FOR_MAIN_MOUNT = 1, LISTED_FOR_SYSTEM_MOUNT = 2 } listed_views;
	uint32_t listing_changes_left;
	/* True if the latest listing has left regular files unresolved (operations/listings.c). */
	bool has_sparse_listing;
};

/* The file's inotify(7) watch (cache/watches.h), and the opens that it has reported (coherence/other-writers.h). */
struct inode_watch {
	/* The watch descriptor, or -1. */
	int id;
	/* True if the watch exists only because the file has been listed. It then does not report opens. */
	bool is_passive;
	/* True if another process has opened the file since the flag was last cleared. */
	bool is_opened_by_other;
	/* True if another process may have the file open for writing. */
	bool may_have_writer;
	/* How often the file has been reopened to find that out. */
	uint8_t reopen_count;
	/* The commands that have watched the file on the node (coherence/local-changes.h): each ID maps to ID + 1. */
	struct map watchers;
};

/* The epochs in which the file server itself last caused events (coherence/remote-changes.h). */
struct inode_epochs {
	/* The epoch in which the remote node changed the file. */
	uint64_t remote_change;
	/* The epoch in which it did more than rename, link or close the file, or set its attributes. */
	uint64_t write;
	/* The epochs in which the file server opened the file, and closed it after writing. */
	uint64_t open;
	uint64_t close;
};

/* What reveals that a running program has been overwritten (coherence/program-changes.h). */
struct inode_program {
	/* True if the file has looked like a program, and true once its change has been reported. */
	bool was_program;
	bool is_change_reported;
	/* The start of each hash that the node has been sent, keyed by block, in place of a pointer. */
	struct map block_hashes;
};

/* Who may use the file (access/ownership.h, access/export-policy.h). */
struct inode_access {
	/* Whether the next three fields are current, as long as the file has this ctime. */
	bool is_probed;
	struct statx_timestamp probed_ctime;
	/* Whether the file has an extended attribute that is exported, and whether one is an access ACL. */
	bool has_xattrs;
	bool has_acl;
	/* What the local user may do with another user's file: R_OK, W_OK and X_OK. */
	uint8_t permissions;
	/* The mode that the remote kernel was last shown. */
	uint16_t shown_mode;
	/* The tags of the rules that make the file readable (struct access). */
	uint64_t grant_tags;
};

/* Who has created the file. */
struct inode_origin {
	/* True if the remote node has created the file. */
	bool is_remote;
	/* True for a regular file that the command with the ID `creator` has created, until it replaces another. */
	bool is_new;
	uint32_t creator;
};

/* Whether the file has been prefetched, and whether the agent knows of its use (operations/prefetch.h). */
struct inode_prefetch {
	bool is_prefetched;
	bool is_use_reported;
};

/* How a directory's files are being read (operations/fetch.c). */
struct directory_readahead {
	/* The nodeid of the next file that has not been sent, and how many files to send ahead of a read. */
	uint64_t next;
	unsigned window;
	/* The number of files that the node has asked for out of order, expecting to have them. */
	unsigned scattered_hit_count;
};

#endif
