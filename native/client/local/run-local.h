/* Runs a command on the local node. */
#ifndef DSH_RUN_LOCAL_H
#define DSH_RUN_LOCAL_H

#include "link.h"
#include "options/options.h"
#include "process/progress.h"
#include "process/signals.h"

/* A command that the client runs itself. */
struct local_command {
	const struct options *options;
	/* The standard descriptors that the caller left closed, as in `struct stdio_setup`. */
	uint8_t closed;
	struct signals *signals;
	struct progress *progress;
	/* The connection to the agent, whose descriptors are -1 if there is none. */
	struct link *link;
	/* True if the agent has placed the command, and so waits for its outcome. */
	bool is_placed;
};

/*
 * Runs the command as a child of this process, or replaces this process with the command. The agent considers the
 * job running for as long as the connection stays open. If the function returns, it has set `outcome`.
 */
void run_local(const struct local_command *command, struct outcome *outcome);
/* Releases the command's resources, and sends its outcome to the agent, which cannot observe a local command. */
void finish_local_command(const struct local_command *command, const struct outcome *outcome);
/*
 * Adds the build hook to this process's environment, which is about to execute `program`. Returns false, and does
 * nothing, unless the program may start recipe commands and can load the hook.
 */
bool pass_build_hook(const struct build_context *build, const char *program);

#endif
