/* Finds the command to which a requesting process belongs, and whether that process is being killed. */
#ifndef DSH_COMMAND_LOOKUP_H
#define DSH_COMMAND_LOOKUP_H

#include <stdbool.h>
#include <sys/types.h>

#include "wire/wire.h"

/* The descriptors through which commands are found: the node's /proc, and the registry (command-registry.h). */
struct command_lookup {
	int proc;
	int registry;
};

/* Who has made a request. */
struct origin {
	/* The command's ID and its supervisor. Both are 0 for a process that has outlived its command. */
	uint32_t command;
	pid_t supervisor;
	pid_t thread;
	/* True if the thread has left the supervisor's session. */
	bool is_daemon;
};

/* Finds the command to which a thread belongs. */
struct origin find_origin(const struct command_lookup *commands, pid_t thread);
/* Finds out who has made a request. `opener` is the origin of the handle that it uses, which is updated, or NULL. */
struct origin find_request_origin(const struct command_lookup *commands, const struct fuse_in_header *header,
                                  struct origin *opener);
/* Lists the origin's process, and all that may be its ancestors below the supervisor. Returns their number. */
size_t list_lineage(const struct command_lookup *commands, const struct origin *origin,
                    uint32_t pids[LINEAGE_MAX]);
/* Returns true if the supervisor has given up on the command or is gone, and the origin does not outlive that. */
bool is_command_canceled(const struct command_lookup *commands, const struct origin *origin);
/* Returns true if the origin's command is canceled, or a signal is terminating its thread. */
bool is_being_killed(const struct command_lookup *commands, const struct origin *origin);

#endif
