/*
 * The node's copies of the files that started out empty here, so that their whole content is known. The page cache
 * does not suffice, because it retains only the pages that one write has filled.
 *
 * A copy is only a cache: every change still goes to the file server.
 */
#ifndef DSH_WRITTEN_FILES_H
#define DSH_WRITTEN_FILES_H

#include <sys/uio.h>

#include "list.h"
#include "node/cache/disk-cache.h"
#include "node/cache/inode-cache.h"
#include "node/requests/pending-requests.h"
#include "sparse-copy.h"

/* A list of files, oldest first. */
struct file_list {
	LIST_OF(struct written_file);
};

/* The copy of one file. */
struct written_file {
	uint64_t nodeid;
	struct sparse_copy content;
	uint64_t size;
	/* The ID of the latest forwarded request that changes the content. */
	uint64_t last_change;
	/* True if any write was not at the end of the file. */
	bool has_random_writes;
	/* False if the latest attributes have shown no link, or an owner-only mode, which HINT_PRIVATE may lag behind. */
	bool is_public;
	/* The offset up to which the content is in the disk cache. */
	uint64_t saved_bytes;
	/* The monotonic time at which the file has entered the `closed` list. */
	int64_t closed_ms;
	/* The list that contains the file, or NULL while the file is being written, and its neighbors there. */
	struct file_list *list;
	LIST_LINK(struct written_file) link;
};

/* All copies. */
struct written_files {
	const struct wire *wire;
	const struct pending_requests *pending;
	const struct inode_cache *inodes;
	struct disk_cache *disk_cache;
	struct map by_nodeid;
	/* The files that have been closed since their last change, before and after their turn for the disk cache. */
	struct file_list closed;
	struct file_list saved;
	struct copy_store store;
};

/* Serves a READ from the file's copy. `data` is valid until the next call. Returns false without a current copy. */
bool try_read_written_file(const struct written_files *files, const struct fuse_in_header *header,
                           struct iovec *data);
/* Starts a copy if these current attributes show an empty file, and drops a copy that contradicts them. */
void written_files_record_attributes(struct written_files *files, const struct pushed_attributes *pushed);
/* Moves a file to the end of `list`. If that is NULL, only removes the file from its current list. */
void move_to_list(struct written_file *file, struct file_list *list);
/* Inspects a request that has just been given its place in the order of messages. */
void written_files_record_request(struct written_files *files, const struct fuse_in_header *header);
/* Inspects a MESSAGE_RESPONSE as it arrives. */
void written_files_record_response(struct written_files *files, const struct fuse_out_header *response);
/* Drops a file's copy, if it has one. */
void drop_written_file(struct written_files *files, uint64_t nodeid);

#endif
