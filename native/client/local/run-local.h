/* Runs a command on the local node. */
#ifndef DSH_RUN_LOCAL_H
#define DSH_RUN_LOCAL_H

#include "process/outcome.h"
#include "remote/relay.h"

/*
 * The lowest descriptor number at which the command inherits the agent's socket. Lower numbers, with
 * one or two digits, are left free because scripts use them.
 */
enum { AGENT_SOCKET_DESCRIPTOR_MIN = 100 };

/*
 * Runs the command as a child of this process, or replaces this process with the command. Call it after
 * RELAY_RUN_LOCAL. The agent considers the job running for as long as the client's connection stays open. If
 * the function returns, it has set `outcome`.
 */
void run_local(struct relay *relay, struct outcome *outcome);

#endif
