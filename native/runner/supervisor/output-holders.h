/* Finds out which processes hold a command's stdout or stderr, on any of their descriptors. */
#ifndef DSH_OUTPUT_HOLDERS_H
#define DSH_OUTPUT_HOLDERS_H

#include <limits.h>
#include <stdbool.h>

#include "command/endpoints.h"

/* A command's stdout and stderr. */
struct command_outputs {
	/* Their links in /proc, such as `pipe:[123]`. The link of a closed output is empty. */
	char links[2][PATH_MAX];
	/* True once the runner relays neither of them any longer (MESSAGE_OUTPUT_CLOSED). */
	bool are_closed;
};

/* Reopens this process's stdout and stderr if they are /dev/null, so that holds_output recognizes their copies. */
void mark_null_outputs(void);
/* Records the outputs that a command gets from `ends`, or else inherits from this process. */
void record_outputs(struct command_outputs *outputs, const struct command *command,
                    const struct endpoints *ends);
/* Returns whether a process holds an output. One that may not be inspected does until the outputs are closed. */
bool holds_output(const struct command_outputs *outputs, pid_t pid);

#endif
