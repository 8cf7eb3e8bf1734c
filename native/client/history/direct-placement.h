/*
 * Lets a short command run locally while no agent is running, because starting one would take longer than the
 * command. The client then asks dshd itself, so drains, policies and the load still apply. dshd either grants a local
 * CPU or refuses, and after a refusal the command takes the usual path.
 */
#ifndef DSH_DIRECT_PLACEMENT_H
#define DSH_DIRECT_PLACEMENT_H

#include <stdbool.h>

#include "history-table.h"
#include "options/options.h"
#include "outcome.h"

/* Returns whether the command is known to be short, and has no options that only the agent implements. */
bool may_place_directly(const struct options *options, const struct history *history);
/*
 * Requests a local CPU. Returns the connection to dshd, which holds the reservation, and sets `*job`. Returns -1
 * after a refusal or any error.
 */
int place_directly(const struct options *options, const struct history *history, unsigned long *job);
/* Reports the outcome of the job to dshd. */
void finish_direct_job(int socket, unsigned long job, const struct outcome *outcome);

#endif
