/* The handler for the node's requests for hashes and blocks (wire/blocks.h). */
#ifndef DSH_SERVER_FETCH_H
#define DSH_SERVER_FETCH_H

#include "request.h"
#include "server/runtime/filesystem.h"
#include "wire/blocks.h"

/* The window with which a command last read a directory to its end, or 0 after other access. */
struct readahead {
	unsigned window;
	uint32_t command;
};

/*
 * Pushes the files that may be read after `inode`. `has_content` says that the node has asked for its content too.
 * Overwrites the response buffer.
 */
void push_readahead(struct filesystem *fs, const struct inode *inode, uint32_t command, bool has_content);
/* Handles OPCODE_FETCH. Each turn changes `in` to what remains. */
int do_fetch(struct filesystem *fs, struct request *request, struct fetch_in *in);

#endif
