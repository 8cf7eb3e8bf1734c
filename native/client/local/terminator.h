/* The termination sequence for a local command that has replaced its client, and so has no supervisor. */
#ifndef DSH_TERMINATOR_H
#define DSH_TERMINATOR_H

/*
 * Terminates a process and its descendants, and returns once they have exited or been killed. `arguments` are its
 * ID, its start time in clock ticks, and the grace period in milliseconds.
 */
void terminate_unsupervised(char *const arguments[3]);

#endif
