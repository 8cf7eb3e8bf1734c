/* Reaps and terminates a command's processes. */
#ifndef DSH_TERMINATION_H
#define DSH_TERMINATION_H

#include "supervisor.h"

/* Handles children that have exited or stopped, and the time limit. Reports the outcome once it is final. */
void update_process_tree(struct supervisor *self);
/* Blocks until a termination that is in progress has ended. */
void complete_termination(struct supervisor *self);

#endif
