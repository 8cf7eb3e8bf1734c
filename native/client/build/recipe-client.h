/*
 * The recipe client: the mode in which the client runs one command of a build. The build hook (native/hook) starts
 * it in place of each command that is not known to be short.
 */
#ifndef DSH_RECIPE_CLIENT_H
#define DSH_RECIPE_CLIENT_H

#include "recipe/build-context.h"
#include "recipe/history-table.h"
#include "options/options.h"
#include "process/outcome.h"

/* Returns the options for running the recipe command `argv`, and opens its `history`. */
const struct options *prepare_recipe(char *argv[], struct history *history);
/* Returns the options of `dsh ARGV...`, as a recipe command. Exits if an environment variable is invalid. */
struct options *read_recipe_options(char *argv[]);
/* Logs that the recipe command has started on a node, which is NULL for the local one. */
void report_recipe_start(const char *node);
/* Records the cost of the recipe command, and exits with its outcome. */
_Noreturn void finish_recipe(const struct options *options, struct history *history,
                             const struct outcome *outcome);
/*
 * Adds the build hook to this process's environment, which is about to execute `program`. Returns false, and does
 * nothing, unless the program may start recipe commands and can load the hook.
 */
bool pass_build_hook(const struct build_context *build, const char *program);

#endif
