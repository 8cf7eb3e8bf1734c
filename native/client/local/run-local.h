/* Runs a command on the local node. */
#ifndef DSH_RUN_LOCAL_H
#define DSH_RUN_LOCAL_H

#include "remote/relay.h"

/*
 * Runs the command as a child of this process, or replaces this process with the command. The agent considers the
 * job running for as long as the connection stays open. If the function returns, it has set `outcome`.
 */
void run_local(struct relay *relay, struct outcome *outcome);
/* Releases the command's resources, and sends its outcome to the agent, which cannot observe a local command. */
void finish_local_command(struct relay *relay, const struct outcome *outcome);
/*
 * Adds the build hook to this process's environment, which is about to execute `program`. Returns false, and does
 * nothing, unless the program may start recipe commands and can load the hook.
 */
bool pass_build_hook(const struct build_context *build, const char *program);

#endif
