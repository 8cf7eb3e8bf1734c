/* Hints for likely mistakes on the command line. None of this runs for a command that works. */
#ifndef DSH_HINTS_H
#define DSH_HINTS_H

#include <stddef.h>

#include "options.h"
#include "outcome.h"

/* Exits with an error about the first `length` bytes of `word`, and suggests similar options. */
_Noreturn void refuse_unknown_option(const char *word, size_t length);

/*
 * Exits with an error for `dsh --wait 5m make` and `dsh --detach h2 make`, where the optional value
 * lacks its `=`. `option` is the argument before `command`. Returns if there is no such mistake.
 */
void refuse_separated_value(const char *option, const char *command);

/* If the command was not found but names a dshctl command or a node, adds that to the message. */
void hint_at_missing_command(const struct options *options, struct outcome *outcome);

#endif
