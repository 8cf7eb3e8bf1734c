/* Classifies and parses the kernel's requests and their responses. These functions are pure. */
#ifndef DSH_FUSE_MESSAGES_H
#define DSH_FUSE_MESSAGES_H

#include <stdbool.h>
#include <stddef.h>

#include "kernel-abi.h"

/* The response to a LOOKUP that found a directory. */
struct lookup_response {
	struct fuse_out_header header;
	struct fuse_entry_out entry;
};

/* Returns true if the request came from a read-only mount of program directories. */
bool is_system_mount(const struct fuse_in_header *header);
/* Returns true for a write-back or a release. The PID in such a request, if any, is that of an arbitrary thread. */
bool is_made_by_kernel(const struct fuse_in_header *header);
/* Returns true for a WRITE, a FALLOCATE, and an OPEN or SETATTR that truncates. */
bool changes_content(const struct fuse_in_header *header);
/* Returns true if the request changes a file or a directory. */
bool is_change(const struct fuse_in_header *request);
/* Returns the name that a request adds to its directory or removes from it, or NULL. */
const char *find_changed_name(const struct fuse_in_header *request);
/* Returns true if the response to this opcode starts with a struct fuse_entry_out. */
bool returns_entry(uint32_t opcode);
/* Returns true if a lookup has found the root directory of a mount. */
bool is_mount_point(const struct fuse_entry_out *entry);
/* Returns the entry after `previous` in a READDIRPLUS response, or the first for NULL. Returns NULL at the end. */
struct fuse_direntplus *next_dirent(const void *body, size_t length, const struct fuse_direntplus *previous);

#endif
