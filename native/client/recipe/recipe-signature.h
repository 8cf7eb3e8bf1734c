/* Tells from the text of a recipe's line which others are like it. */
#ifndef DSH_LINE_KIND_H
#define DSH_LINE_KIND_H

#include <stdbool.h>
#include <stdint.h>

/*
 * The same for lines with the same programs, options and kinds of files, whatever the names of the files are.
 * Never 0.
 */
uint64_t line_kind(const char *line);
/* Whether a program like make or gmake is named in it. */
bool line_calls_make(const char *line);

#endif
