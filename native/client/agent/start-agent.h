/* Starts the agent as an independent process, which outlives this one. */
#ifndef DSH_START_AGENT_H
#define DSH_START_AGENT_H

#include <stdbool.h>

#include "outcome.h"

enum { LIMITS_BYTES = 64 };

/*
 * An agent gets limits of its own, not those of the caller who happens to start it. A user can always lift
 * soft limits, CPU affinity and the like, but not hard limits or a nice value.
 *
 * Names the limits that would stay and could kill an agent or hinder it, such as `t60u100`, with
 * the letters of ulimit. Empty if there are none.
 */
void name_lasting_limits(char text[LIMITS_BYTES]);

/* Sets `*process` to the agent's pid. Returns false if it could not be started; `outcome` says why. */
bool start_agent(const char *socket_path, int log, long *process, struct outcome *outcome);
/* Call it if the agent ended before it listened. Puts the reason from the agent's log into `outcome`. */
void explain_failed_agent(int log, struct outcome *outcome);

#endif
