/* Classifies recipe commands by their text, so that one command's cost predicts that of similar commands. */
#ifndef DSH_RECIPE_SIGNATURE_H
#define DSH_RECIPE_SIGNATURE_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Returns a nonzero hash that is equal for commands with the same programs, options and file extensions,
 * whatever the files are called.
 */
uint64_t recipe_signature(const char *command);
/* Returns whether the command mentions a program such as make or gmake. */
bool recipe_mentions_make(const char *command);

#endif
