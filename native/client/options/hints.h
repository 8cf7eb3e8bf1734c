/* Gets hints from src/dshctl/hints.ts. That starts Node.js, so a working command line needs none. */
#ifndef DSH_HINTS_H
#define DSH_HINTS_H

#include "process/outcome.h"

/* Returns the end of the error message for a `mistake` in `arguments`, in a static buffer, or NULL if there is no hint. */
const char *find_hint(const char *mistake, char *const arguments[]);
/* Appends a hint to the error message if the command's program was not found. */
void add_not_found_hint(char *const command[], struct outcome *outcome);

#endif
