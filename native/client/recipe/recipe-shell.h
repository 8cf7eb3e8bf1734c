/*
 * The recipe shell: dsh under the name of a shell. make(1) calls it for each line of a recipe, if SHELL says so.
 * Long lines run on the node that is free, and short ones here.
 */
#ifndef DSH_RECIPE_H
#define DSH_RECIPE_H

#include <stdbool.h>

#include "options/options.h"
#include "outcome.h"

/* Whether dsh was called by that name. */
bool is_recipe_shell(const char *program);
/*
 * Runs a short line, and whatever is not a line of a recipe, at once: this process becomes the real shell.
 * Returns how dsh has to run any other line.
 */
const struct options *read_line(int count, char *words[]);
/* Remembers what the line has cost, and ends this process as the line ended. */
_Noreturn void finish_line(const struct outcome *outcome);

#endif
