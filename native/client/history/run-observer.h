/*
 * Adds a local command to the runtime history although dsh has replaced itself with that command, as it does under
 * an interactive shell. A background process, the observer, reads the exit status from a pidfd.
 */
#ifndef DSH_RUN_OBSERVER_H
#define DSH_RUN_OBSERVER_H

#include "history-table.h"

/*
 * Starts an observer for this process, unless its command is in the history already. Call it just before exec(3).
 * Nothing is recorded after an error, for a run of over a minute, or before Linux 6.15.
 */
void observe_first_run(struct history *history);

#endif
