/* Starts the agent as a background process that outlives the client. */
#ifndef DSH_START_AGENT_H
#define DSH_START_AGENT_H

#include <stdbool.h>

#include "agent-socket.h"
#include "process/outcome.h"

/*
 * Formats a suffix for the agent's socket path, so that clients with the same restrictive limits share a
 * separate agent. The suffix lists the resource limits that this process cannot lift and that could kill or
 * slow an agent. Each limit appears as its ulimit option letter and its value, as in `t60u100`. The suffix is
 * empty if there are no such limits.
 *
 * An agent should behave the same whichever client happens to start it. It can always reset soft limits, CPU
 * affinity and the like, but without privileges it cannot raise a hard limit or lower its nice value.
 */
void format_limits_suffix(char text[SOCKET_SUFFIX_BYTES]);

/*
 * Starts an agent with its stderr redirected to `log_descriptor`, and stores its pid in `*pid`. Returns false
 * and sets `outcome` on failure.
 */
bool start_agent(const char *socket_path, int log_descriptor, long *pid, struct outcome *outcome);
/*
 * Sets `outcome` to the error in the agent's stderr file. Call this if the agent exited without listening on its
 * socket.
 */
void outcome_agent_start_failed(int log_descriptor, struct outcome *outcome);

/* Starts a new session, and resets the inherited limits, signals, umask and environment. */
void detach_from_caller(void);
/*
 * Returns the log line that explains the failure: a message from dsh, or what Node.js prints before a dump or a
 * stack trace. Defaults to the last line.
 */
const char *find_error_line(char *text);

#endif
