/* Twins, which show what a process has changed through a shared mapping. */
#ifndef DSH_TWINS_H
#define DSH_TWINS_H

#include "node/kernel/connections.h"
#include "sparse-copy.h"
#include "wire/wire.h"

/* The number of closed files whose twins are retained. */
enum { RETAINED_TWINS_MAX = 16 };

/* The twins, which are copies of the cached pages of files that may have a shared mapping. */
struct twins {
	const struct connections *connections;
	struct map by_nodeid;
	/* The pending requests whose responses affect a twin, keyed by request ID. */
	struct map requests;
	/* The nodeids of the most recently closed files, latest first. */
	uint64_t retained[RETAINED_TWINS_MAX];
	struct copy_store store;
};

/* Frees a file's twin, unless the file is open for reading and writing. */
void twins_forget(struct twins *twins, uint64_t nodeid);
/*
 * Inspects a request from the kernel. Appends the diffs to a write-back (block-diff.h), so the request's buffer
 * must hold MESSAGE_BYTES_LIMIT.
 */
void twins_record_request(struct twins *twins, struct fuse_in_header *header);
/*
 * Inspects a response just before the kernel gets it. If the response opens a file, this may change it, and then
 * returns a copy of `body` in `changed`. Otherwise returns `body`.
 */
const void *twins_record_response(struct twins *twins, const struct fuse_out_header *header, const void *body,
                                  struct create_response *changed);
/* Returns true if the file has a twin. Its pages must then enter the page cache through requests only. */
bool has_twin(const struct twins *twins, uint64_t nodeid);

#endif
