/* Splits the arguments of dsh into options and the command, according to the generated table. */
#ifndef DSH_OPTION_PARSER_H
#define DSH_OPTION_PARSER_H

#include "option-table.generated.h"

/*
 * Calls `set` for each option, with NULL if it has no value, and returns the arguments from the
 * first non-option on. Long options cannot be abbreviated. A usage error exits with one line.
 */
char **parse_options(int count, char *words[], void (*set)(enum option_id id, char *value));

#endif
