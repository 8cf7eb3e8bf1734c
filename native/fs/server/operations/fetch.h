/* The handler for the node's requests for hashes and blocks (wire/blocks.h). */
#ifndef DSH_SERVER_FETCH_H
#define DSH_SERVER_FETCH_H

#include "request.h"
#include "wire/blocks.h"

/* Handles OPCODE_FETCH. Each turn changes `in` to what remains. */
int do_fetch(struct filesystem *fs, struct request *request, struct fetch_in *in);

#endif
