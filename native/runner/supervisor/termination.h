/* Reaps and terminates a command's processes. */
#ifndef DSH_TERMINATION_H
#define DSH_TERMINATION_H

#include "supervisor.h"

/* Handles children that have exited or stopped, and the time limit. Reports the outcome once it is final. */
void update_process_tree(struct supervisor *self);
/*
 * Terminates the processes that a remote command has left in the supervisor's session by exiting on its own, or
 * completes a termination that is in progress.
 */
void terminate_leftovers(struct supervisor *self);

#endif
