/* Runs the requests that change something in a temporary directory, under the claims of access/pid-names.h. */
#ifndef DSH_SERVER_TEMPORARY_REQUESTS_H
#define DSH_SERVER_TEMPORARY_REQUESTS_H

#include "server/operations/request.h"
#include "server/protocol/decoder.h"

/* Claims the PID names in the request's paths, and then calls run_with_journal. Returns EBUSY if one is taken. */
int run_with_claims(struct filesystem *fs, struct request *request, struct decoded_request *in);

#endif
