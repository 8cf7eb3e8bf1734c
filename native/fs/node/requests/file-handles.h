/* The table of open file and directory handles. */
#ifndef DSH_FILE_HANDLES_H
#define DSH_FILE_HANDLES_H

#include "pending-requests.h"

/* A file handle that is open for writing, or that has been used for locking. */
struct handle {
	uint64_t id;
	/*
	 * Who has opened the file, for the requests that the kernel makes on its own, such as RELEASE. `thread` is the
	 * latest user, and `is_daemon` is true if any user was one.
	 */
	struct origin origin;
	/* The file, or its directory until it has been created. */
	uint64_t nodeid;
	/* True if the open created or truncated the file. */
	bool was_empty;
	/* True if the handle has written or locked since it was last flushed, so that close(2) must wait. */
	bool needs_flush;
	/* True if a write has failed (MESSAGE_WRITE_FAILED). */
	bool has_failed;
	/* The size of the acknowledged writes that no response has confirmed yet (write-behind.c). */
	size_t unconfirmed_bytes;
	/* The request whose response will confirm them, or 0, and whether it also flushes the handle. */
	uint64_t pending_request;
	bool is_flushing;
};

/* The open file handles that the file server knows, and the directory handles that use the readdir cache. */
struct handles {
	/* Two indexes of struct handle: by `id`, and by `pending_request`. */
	struct map by_id;
	struct map by_request;
	/* The sum of `unconfirmed_bytes` over all handles. */
	size_t unconfirmed_bytes;
	/* The bytes of each filesystem's latest MESSAGE_WRITE_CREDIT, in place of a pointer. */
	struct map write_credits;
	/* The nodeids of the files that a process has locked. Closing any handle of such a file releases locks. */
	struct map locked;
	/*
	 * The directories that have an open handle using the kernel's readdir cache, keyed by nodeid and mount.
	 */
	struct map cached_directories;
};

/* Returns the handle with this ID, or NULL. */
struct handle *handles_find(const struct handles *handles, uint64_t id);
/* Returns the handle that a request uses, or NULL. */
struct handle *handles_find_for_request(const struct handles *handles, const struct fuse_in_header *header);
/* Adds a handle for the inode of a request. */
struct handle *handles_add(struct handles *handles, uint64_t id, const struct pending_request *request);
/* Records the request whose response confirms the handle's open and its writes so far. NULL means none. */
void handles_await_response(struct handles *handles, struct handle *handle,
                            const struct fuse_in_header *request);
/* Inspects a response, which may be one that a handle awaits. */
void handles_record_response(struct handles *handles, const struct fuse_out_header *response);
/* Frees a handle. */
void handles_remove(struct handles *handles, struct handle *handle);
/* Returns the response to OPENDIR. Pass the matching RELEASEDIR to handles_release_directory. */
struct fuse_open_out handles_open_directory(struct handles *handles, const struct fuse_in_header *request);
/*
 * Releases a directory handle, so that the next handle for that directory may use the kernel's readdir cache.
 */
void handles_release_directory(struct handles *handles, const struct fuse_in_header *request);

#endif
