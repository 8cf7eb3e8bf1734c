/*
 * The directory cache: whole directories, with the attributes and link targets of their entries. It lets the node
 * respond to LOOKUP, READDIR and READLINK without a round trip, also for names that do not exist.
 *
 * An entry holds a lookup response, and with it one count of the inode's `nlookup`. Delivering the response passes
 * that count to the kernel, which then caches the entry itself. So each entry is delivered once. If it becomes
 * stale first, the node returns the count with a FORGET.
 *
 * The file server does not learn which missing names the kernel has cached, so the node invalidates those itself.
 * The main and the system mounts show different owners, so they have separate listings (`SYSTEM_MOUNT_BIT` in a key).
 */
#ifndef DSH_DIRECTORY_CACHE_H
#define DSH_DIRECTORY_CACHE_H

#include "inode-cache.h"
#include "node/kernel/connections.h"
#include "node/requests/command-lookup.h"
#include "node/requests/server-link.h"

/* A name in a listing. */
struct cached_entry {
	/* The next entry with the same hash, which ignores case. */
	struct cached_entry *next;
	enum entry_state {
		/* The name does not exist. */
		ENTRY_ABSENT,
		/* The lookup response is current, and has not been delivered. */
		ENTRY_READY,
		/* The name exists, but only the file server can resolve it again. */
		ENTRY_PRESENT,
		/* The file server has resolved it to a directory, and that response may be repeated (repeated-lookups.h). */
		ENTRY_RESOLVED,
		/* The name or its file has changed since the listing. */
		ENTRY_STALE,
	} state;
	/* True if the kernel has been told that the name does not exist. */
	bool has_negative_dentry;
	/* The name and its lookup response, which lie in the same allocation. */
	struct listed_entry *listed;
};

/* What the node knows about a directory. */
struct listing {
	uint64_t directory;
	uint64_t system_bit;
	/* The struct cached_entry chains, keyed by hash. */
	struct map entries;
	/* The entries that READDIR returns, ordered by cookie. */
	struct cached_entry **ordered;
	size_t ordered_count;
	/* True if a name without an entry does not exist. */
	bool is_complete;
	/* True if no name has been added, removed or replaced since the listing, so that `ordered` is current. */
	bool is_unchanged;
	/* The number of lookups that a new listing would have saved. */
	unsigned miss_count;
};

/* The state of the cache. */
struct directory_cache {
	const struct connections *connections;
	struct server_link *server;
	const struct command_lookup *commands;
	struct inode_cache *inodes;
	/* The struct listing for each directory's nodeid and `system_bit`. */
	struct map listings;
	/* The entry in the state ENTRY_READY for each nodeid and `system_bit`. */
	struct map ready_entries;
	/* The string in each symlink, keyed by nodeid. A symlink never changes. */
	struct map link_targets;
	/* The lookup counts of the directories that resolved entries lead to, keyed by nodeid. */
	struct map repeated_directories;
};

/* Returns a directory's listing, which is incomplete if it is new. */
struct listing *get_listing(struct directory_cache *cache, uint64_t directory, uint64_t system_bit);
/* Returns the entry with exactly this name, or NULL. */
struct cached_entry *find_entry(const struct listing *listing, const char *name);
/* Returns the entry with exactly this name, and adds one in the state ENTRY_ABSENT if there is none. */
struct cached_entry *get_entry(struct listing *listing, const char *name);
/* Returns true if the listing proves that a lookup of the name would fail with ENOENT. */
bool is_absent(const struct listing *listing, const char *name);
/* Returns the lookup response of a ready entry. The caller must deliver it to the kernel. */
struct fuse_entry_out take_entry(struct directory_cache *cache, const struct listing *listing,
                                 struct cached_entry *entry);
/* Handles MESSAGE_LISTING. Returns false if it is malformed. */
bool add_listing(struct directory_cache *cache, const struct listing_header *header, size_t length);
/* Applies a MESSAGE_NAME_CHANGED, or the invalidation of a dentry, which is like NAME_CREATED_LOCALLY. */
void change_name(struct directory_cache *cache, uint64_t directory, const char *name,
                 enum name_change change);
/* Drops the undelivered entries for an inode, and gives them `state`. */
void release_entries(struct directory_cache *cache, uint64_t nodeid, enum entry_state state);
/* Applies the invalidation of an inode, which may be a listed directory or an entry. */
void invalidate_listed_inode(struct directory_cache *cache, uint64_t nodeid);
/* Applies MESSAGE_ATTRIBUTES to the undelivered entries for the inode. */
void update_listed_attributes(struct directory_cache *cache, const struct pushed_attributes *pushed);
/* Drops all undelivered entries, so that the file server can free their inodes and watches. */
void release_all_entries(struct directory_cache *cache);
/* Drops a directory's listings and the negative dentries that they have caused, or a symlink's target. */
void drop_listing(struct directory_cache *cache, uint64_t nodeid);

#endif
