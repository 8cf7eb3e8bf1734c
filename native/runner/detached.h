/*
 * A command that outlives dsh and its connection. A keeper process, in a session of its own, writes
 * its output to files and notes how it ended.
 */
#ifndef DSH_DETACHED_H
#define DSH_DETACHED_H

#include "command.h"

/*
 * Starts the program as become_program does, but as a job that goes on by itself. Prints the job's
 * name and ends this process. Returns only if the program cannot be started.
 */
void run_detached(const struct command *command, struct failure *failure);

#endif
