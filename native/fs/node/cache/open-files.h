/*
 * Keeps processes from reading cached content that no watch covers (server/coherence/watch-eviction.c). The kernel
 * revalidates a file only before it sends an OPEN, so such content may stay cached only while the file is closed.
 *
 * A file counts as open from the arrival of its OPEN until its RELEASE, which follows the last close and munmap(2).
 * One thread handles both the kernel's requests and the file server's messages, so each OPEN is in one of three cases:
 *
 *   - It arrives before the file loses its watch. The file is then open, and its content is invalidated.
 *   - It arrives while the file is "unverified": it has HINT_NEEDS_REVALIDATION, or the kernel has yet to process an
 *     invalidation that preceded the end of that hint. The open has raced with the loss of the watch. Its response
 *     lacks FOPEN_KEEP_CACHE, so the kernel drops the pages before open(2) returns.
 *   - It arrives later. The content has been verified or dropped.
 */
#ifndef DSH_OPEN_FILES_H
#define DSH_OPEN_FILES_H

#include "map.h"
#include "node/kernel/connections.h"
#include "wire/wire.h"

/* The files that have been opened with OPEN. The file server itself knows those from CREATE. */
struct open_files {
	const struct connections *connections;
	/* The struct open_file for each handle, whose ID is that of its OPEN. */
	struct map by_handle;
	/* Two counts for each nodeid, in place of a pointer: its handles, and its unfinished revalidations. */
	struct map handle_counts;
	struct map revalidation_counts;
};

/* Inspects a request from the kernel, which may be an OPEN or a RELEASE. */
void open_files_record_request(struct open_files *files, const struct fuse_in_header *request);
/* Inspects a response. Returns the body to deliver, which is `body` or a modified copy in `changed`. */
const void *open_files_record_response(struct open_files *files, const struct fuse_out_header *response,
                                       const void *body, struct fuse_open_out *changed);
/* Records that a file has gained HINT_NEEDS_REVALIDATION. */
void mark_unverified(struct open_files *files, uint64_t nodeid);
/* Records that a file has lost that hint. This takes effect after the earlier invalidations. */
void mark_verified(struct open_files *files, uint64_t nodeid);
/* Returns true if a process may have the file open or mapped. */
bool is_file_open(const struct open_files *files, uint64_t nodeid);
/* Returns true if the file's cached content must not be used. */
bool is_file_unverified(const struct open_files *files, uint64_t nodeid);

#endif
