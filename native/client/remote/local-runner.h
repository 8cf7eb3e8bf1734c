/* Runs a local command through a runner, for the options that executing it directly would ignore. */
#ifndef DSH_LOCAL_RUNNER_H
#define DSH_LOCAL_RUNNER_H

#include "relay.h"
#include "request/request.h"

/* Returns whether an option requires more than executing the command. */
bool needs_local_runner(const struct options *options, const struct stdio_setup *stdio);
/*
 * Starts a runner and relays the command, which has been placed locally. Sets `request->outcome`. `stdio` is that
 * of the relay and the request, and is modified.
 */
void run_in_local_runner(const struct relay *placed, struct request *request, struct stdio_setup *stdio);

#endif
