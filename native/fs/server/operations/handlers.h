/* The entry point of the operations layer. */
#ifndef DSH_SERVER_HANDLERS_H
#define DSH_SERVER_HANDLERS_H

#include "request.h"
#include "server/protocol/decoder.h"

/* Runs the handler of a request that has been decoded without an error, and returns its result. */
int run_handler(struct filesystem *fs, struct request *request, struct decoded_request *in);

#endif
