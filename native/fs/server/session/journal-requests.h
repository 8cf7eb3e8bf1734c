/* Wraps the handlers, in order to keep the journals of recipe commands. */
#ifndef DSH_SERVER_JOURNAL_REQUESTS_H
#define DSH_SERVER_JOURNAL_REQUESTS_H

#include "server/operations/request.h"
#include "server/protocol/decoder.h"

/* Runs a request's handler, and records the changes in the journal of the request's command, if that has one. */
int run_with_journal(struct filesystem *fs, struct request *request, struct decoded_request *in);

#endif
