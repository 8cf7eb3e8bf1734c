/*
 * The node's copies of the files that started out empty here, so that their whole content is known. The page cache
 * does not suffice, because it retains only the pages that one write has filled.
 *
 * Normally a copy is just a cache: every change still goes to the file server. But a file without a name may be
 * "delegated" to the node (MESSAGE_DELEGATED). Its copy then is the file, until the node uploads it.
 */
#ifndef DSH_WRITTEN_FILES_H
#define DSH_WRITTEN_FILES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "map.h"
#include "sparse-copy.h"
#include "wire.h"

struct remote_fs;

/* The transfer of a delegated file to the file server. */
struct upload {
	/* The requests that wait for it, oldest first. It is in progress while there are any. */
	struct waiting_request *waiting;
	/* The `pid` field of its requests, its file handle, and the offset at which it continues. */
	uint32_t command;
	uint64_t handle;
	uint64_t offset;
};

/* The state of a delegated file. */
struct delegation {
	/* The size is that of the copy instead. */
	struct fuse_attr attributes;
	/* How far the caller's clock is ahead of this node's. */
	int64_t clock_offset_ns;
	/* The command that has created the file. */
	uint32_t command;
	/* True if the copy differs from the file server's file. */
	bool is_dirty;
	/* True once the program has got the error of an upload. */
	bool has_failed;
	struct upload upload;
};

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
	/* NULL unless the file is delegated. */
	struct delegation *delegation;
	/* The list that contains the file, or NULL while the file is being written, and its neighbors there. */
	struct file_list *list;
	struct written_file *previous;
	struct written_file *next;
};

/* All copies. */
struct written_files {
	struct map by_nodeid;
	/* The delegated files that linkat(2) may yet give a name, keyed by nodeid. */
	struct map linkable;
	/* The files that have been closed since their last change, before and after their turn for the disk cache. */
	struct file_list closed;
	struct file_list saved;
	/* The nodeid for each request of an upload that awaits a response, in place of a pointer. */
	struct map upload_requests;
	uint64_t upload_request_count;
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
/* Applies a successful request of those kinds to a copy. */
void apply_change(struct written_files *files, struct written_file *file,
                  const struct fuse_in_header *header);
/* Drops a file's copy, unless the file is delegated. */
void drop_written_file(struct written_files *files, uint64_t nodeid);

/* written-blocks.c */

/* Passes some blocks of closed files to the disk cache. Returns the poll(2) timeout until the next call. */
int save_written_files(struct remote_fs *fs);
/* Passes the remaining blocks at once, up to a limit. */
void save_before_exit(struct remote_fs *fs);

/* delegated-files.c */

/* Handles MESSAGE_DELEGATED. It is ignored unless the node has a copy that matches the file server's file. */
void accept_delegation(struct remote_fs *fs, const struct delegated_file *message);
/* Completes a request on a delegated file, or holds one back for an upload. Returns false if it did neither. */
bool try_delegated_request(struct remote_fs *fs, const struct fuse_in_header *header);
/* Records that a delegated file has been changed. */
void touch_delegated_file(struct delegation *delegation);
/* Makes a file an ordinary one again, if it is delegated, and handles the requests that have waited for that. */
void end_delegation(struct remote_fs *fs, uint64_t nodeid);

/* uploads.c */

/* Holds a request back until a delegated file has been uploaded, and fails it if the upload fails. */
void wait_for_upload(struct remote_fs *fs, struct written_file *file, const struct fuse_in_header *header);
/* Returns true for the ID of a request that belongs to an upload, and so does not come from the kernel. */
bool is_upload_request(uint64_t id);
/* Continues an upload with a MESSAGE_RESPONSE. Returns false if the response is to another request. */
bool try_upload_response(struct remote_fs *fs, const struct fuse_out_header *response, size_t length);
/* Handles and frees a list of waiting requests. Unless `error` is 0, they fail with that errno value. */
void resume_requests(struct remote_fs *fs, struct waiting_request *waiting, int error);

#endif
