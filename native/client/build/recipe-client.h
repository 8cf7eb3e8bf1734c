/*
 * The recipe client: the mode in which the client runs one command of a build. The build hook (native/hook) starts
 * it in place of each command that is not known to be short.
 */
#ifndef DSH_RECIPE_CLIENT_H
#define DSH_RECIPE_CLIENT_H

#include "options/options.h"
#include "process/progress.h"

/* Returns the options for running the recipe command `argv`. */
const struct options *prepare_recipe(char *argv[], struct progress *progress);
/* Returns the options of `dsh ARGV...`, as a recipe command. Exits if an environment variable is invalid. */
struct options *read_recipe_options(char *argv[]);
/* Records the cost of the recipe command, and exits with its outcome. */
_Noreturn void finish_recipe(const struct options *options, const struct progress *progress);

#endif
