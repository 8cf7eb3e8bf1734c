/* The runner: runs the commands that arrive on one channel. It does not limit how many run at once. */
#ifndef DSH_RUNNER_H
#define DSH_RUNNER_H

#include <stdbool.h>

/*
 * Serves an agent over stdin and stdout. Returns true when the agent disconnects, or false after printing an
 * error if the agent violates the protocol.
 */
bool serve_agent(void);

#endif
