/* Splits dsh's arguments into options and the command, using the generated option table. */
#ifndef DSH_OPTION_PARSER_H
#define DSH_OPTION_PARSER_H

#include "option-table.generated.h"

/*
 * Calls `set_option` for each option, with NULL as the value if it has none. Returns the remaining arguments,
 * starting at the first that is not an option. Long options cannot be abbreviated. Exits on a usage error.
 */
char **parse_options(int argc, char *argv[], void (*set_option)(enum option_id id, char *value));

#endif
