/* The runner: runs the commands that arrive on one channel. It does not limit how many run at once. */
#ifndef DSH_RUNNER_H
#define DSH_RUNNER_H

#include <stdbool.h>

/*
 * Serves an agent over two descriptors. Returns true when the agent disconnects, or false after printing an
 * error if the agent violates the protocol. `signals` is a signalfd(2) descriptor: SIGTERM rejects new commands,
 * SIGHUP also cancels the running ones, and SIGINT ends the runner at once, which kills them.
 */
bool serve_agent(int input, int output, int signals);

#endif
