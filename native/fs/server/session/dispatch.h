/* Runs a request in its worker. */
#ifndef DSH_SERVER_DISPATCH_H
#define DSH_SERVER_DISPATCH_H

#include "server/operations/request.h"
#include "server/protocol/decoder.h"

/* Handles a request, and queues the response. Returns false if the request is suspended, and will run again. */
bool dispatch_request(struct filesystem *fs, struct request *request, struct decoded_request *in);

#endif
