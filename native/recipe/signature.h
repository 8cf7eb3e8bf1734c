/*
 * The keys of the runtime history. Most are signatures, which similar commands share, so that one
 * command's cost predicts that of the others.
 */
#ifndef DSH_SIGNATURE_H
#define DSH_SIGNATURE_H

#include <stdint.h>

/*
 * Returns a nonzero hash that is equal for commands with the same programs, options and file extensions,
 * whatever the files are called.
 */
uint64_t recipe_signature(char *const argv[]);
/* Returns a hash that is equal only for the same arguments in the same directory. */
uint64_t hash_command(char *const argv[], const char *directory);
/* Returns the hash of a string. */
uint64_t hash_text(const char *text);

#endif
