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

/* Handles OPCODE_FETCH. Each turn changes `in` to what remains. */
int do_fetch(struct filesystem *fs, struct request *request, struct fetch_in *in);

#endif
