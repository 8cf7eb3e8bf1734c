/* dsh's own exit statuses, and its one-line messages on stderr. */
#ifndef DSH_DIAGNOSTIC_H
#define DSH_DIAGNOSTIC_H

#include "constants.generated.h"

/* The maximum length of a message, including the prefix and the newline. */
enum { DIAGNOSTIC_BYTES_MAX = 8192 };

/* Sets the name with which later messages start. The default is "dsh". */
void set_diagnostic_prefix(const char *name);
/* Prints "PROGRAM: MESSAGE" and a newline to stderr. A message that is too long is truncated. */
__attribute__((format(printf, 1, 2))) void print_diagnostic(const char *format, ...);

#endif
