/*
 * Decides what happens to _leftovers_: the processes that remain in the supervisor's session when the command exits.
 * Daemons have a session of their own, so they are neither awaited nor terminated.
 *
 * - As with ssh, the job lasts while a leftover holds the command's stdout or stderr. With a terminal, only the
 *   command's process group counts, because an interactive shell's background jobs hold that terminal too.
 * - The other leftovers keep running, unless the command has a `leftover_wait_ms`. That bounds the wait, and all
 *   leftovers are terminated afterward. If one still held the output, `needs_whole_output` makes that a failure.
 * - A signal that would have ended the command ends its leftovers, and becomes the job's status.
 */
#ifndef DSH_LEFTOVERS_H
#define DSH_LEFTOVERS_H

#include "supervisor.h"

/* Starts the wait if a command that has exited by itself has any process left. */
void begin_leftover_wait(struct supervisor *self);
/* Returns true while the wait continues. When it ends, the termination of the leftovers may have begun. */
bool continue_leftover_wait(struct supervisor *self);
/* Returns when to call continue_leftover_wait again. */
int64_t next_leftover_check_ms(const struct supervisor *self);
/* Applies a signal that arrives after begin_leftover_wait, and so cannot reach the command. */
void signal_leftovers(struct supervisor *self, int number);
/* Begins the termination of the leftovers, and names them to the user. `advice` is appended to that message. */
void terminate_leftovers(struct supervisor *self, const char *advice);

#endif
