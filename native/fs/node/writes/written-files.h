/*
 * The node's copies of the files that started out empty here, so that their whole content is known. The page cache
 * does not suffice, because it retains only the pages that one write has filled.
 *
 * A copy is only a cache: every change still goes to the file server.
 */
#ifndef DSH_WRITTEN_FILES_H
#define DSH_WRITTEN_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "map.h"
#include "sparse-copy.h"
#include "wire/wire.h"

struct remote_fs;

/* A list of files, oldest first. */
struct file_list {
	struct written_file *first;
	struct written_file *last;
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
	/* The content before this offset is in the disk cache. */
	uint64_t saved_bytes;
	/* The monotonic time at which the file has entered the `closed` list. */
	int64_t closed_ms;
	/* The list that contains the file, or NULL while the file is being written, and its neighbors there. */
	struct file_list *list;
	struct written_file *previous;
	struct written_file *next;
};

/* All copies. */
struct written_files {
	struct map by_nodeid;
	/* The files that have been closed since their last change, before and after their turn for the disk cache. */
	struct file_list closed;
	struct file_list saved;
	struct copy_store store;
};

/* written-files.c */

/* Responds to a READ from the file's copy. Returns false if there is none, or it is not current. */
bool try_read_written_file(struct remote_fs *fs, const struct fuse_in_header *header);
/* Starts a copy if these current attributes show an empty file, and drops a copy that contradicts them. */
void written_files_record_attributes(struct remote_fs *fs, const struct pushed_attributes *pushed);
/* Inspects a request that has just been given its place in the order of messages. */
void written_files_record_request(struct remote_fs *fs, const struct fuse_in_header *header);
/* Inspects a MESSAGE_RESPONSE as it arrives. */
void written_files_record_response(struct remote_fs *fs, const struct fuse_out_header *response,
                                   size_t length);
/* Moves a file to the end of `list`. If that is NULL, only removes the file from its current list. */
void move_to_list(struct written_file *file, struct file_list *list);
/* Returns true for a WRITE, a FALLOCATE, and an OPEN or SETATTR that truncates. */
bool changes_content(const struct fuse_in_header *header);
/* Drops a file's copy, if it has one. */
void drop_written_file(struct written_files *files, uint64_t nodeid);

/* written-blocks.c */

/* Passes some blocks of closed files to the disk cache. Returns the poll(2) timeout until the next call. */
int save_written_files(struct remote_fs *fs);
/* Passes the remaining blocks at once, up to a limit. */
void save_before_exit(struct remote_fs *fs);

#endif
