/*
 * Finds the running command's entry in the runtime history, and updates it afterward. The client only stores the
 * figures: src/core/placement/short-commands.ts decides what follows from them.
 */
#ifndef DSH_COMMAND_HISTORY_H
#define DSH_COMMAND_HISTORY_H

#include "history-table.h"
#include "options/options.h"
#include "outcome.h"

/* Reads the entry of a command that is not a recipe command. Does nothing for a batch job or a queued one. */
void find_command_history(struct history *history, const struct options *options);
/* Adds a run to the history. One that has failed may have ended early, so it cannot make a command short. */
void record_run(struct history *history, const struct outcome *outcome);

#endif
