/* Hints for likely mistakes on the command line. None of this code runs for a command that succeeds. */
#ifndef DSH_HINTS_H
#define DSH_HINTS_H

#include <stddef.h>

#include "process/outcome.h"

/*
 * Exits with a usage error for the option in the first `length` bytes of `argument`, and suggests similar
 * options.
 */
_Noreturn void reject_unknown_option(const char *argument, size_t length);

/*
 * Exits with a usage error for `dsh --wait 5m make` and `dsh --detach h2 make`, where the optional value lacks
 * its `=`. `option` is the argument before `command`. Returns if there is no such mistake.
 */
void reject_separated_value(const char *option, const char *command);

/*
 * If the program was not found, but its name is that of a dshctl subcommand or of a node, appends a hint to the
 * error message.
 */
void add_not_found_hint(char *const command[], struct outcome *outcome);

#endif
