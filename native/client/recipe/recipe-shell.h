/*
 * The recipe shell: the mode in which the client runs when its program name is `sh`. dsh-make sets SHELL to
 * this program, so make(1) calls it for each recipe command. Commands that are expected to take much CPU time
 * run on a node with a free CPU, and short ones run locally.
 */
#ifndef DSH_RECIPE_SHELL_H
#define DSH_RECIPE_SHELL_H

#include <stdbool.h>

#include "history/history-table.h"
#include "options/options.h"
#include "outcome.h"

/* Returns whether `program`, the client's argv[0], names the recipe shell. */
bool is_recipe_shell(const char *program);
/*
 * Returns the options for running a recipe command through dsh, and opens its `history`. If the command is short or the arguments
 * contain no recipe command, this function does not return. Instead it executes the real shell, or directly
 * executes a command that needs no shell.
 */
const struct options *prepare_or_exec_recipe(int argc, char *argv[], struct history *history);
/* Records the cost of the recipe command, and exits with its outcome. */
_Noreturn void finish_recipe(const struct options *options, struct history *history,
                             const struct outcome *outcome);

#endif
