/* Reaps and terminates a command's processes. */
#ifndef DSH_TERMINATION_H
#define DSH_TERMINATION_H

#include "supervisor.h"

/*
 * Handles children that have exited or stopped. If a termination is in progress and no child remains, completes
 * the termination.
 */
void handle_child_events(struct supervisor *self);
/* Sends SIGTERM to all descendants, and schedules SIGKILL for those that outlast the grace period. */
void begin_termination(struct supervisor *self, int grace_ms);
/* Terminates the processes that the command has left in the supervisor's session. */
void terminate_leftovers(struct supervisor *self);
/* Begins termination when the time limit expires, or kills all descendants when the grace period expires. */
void handle_deadline(struct supervisor *self);
/* Sends SIGKILL to all descendants, repeatedly, until none remains or two seconds have passed. */
void kill_descendants(struct supervisor *self);

#endif
