/*
 * Parsers for option values. On an invalid value, each exits with a usage error that starts with `name`, which
 * is the name of the option or environment variable.
 */
#ifndef DSH_OPTION_VALUES_H
#define DSH_OPTION_VALUES_H

#include <stdbool.h>
#include <stdint.h>

#include "constants.generated.h"

/*
 * Prints a one-line message and exits with EXIT_NOT_STARTED. The message should say what was expected or what
 * to do.
 */
__attribute__((format(printf, 1, 2))) _Noreturn void usage_error(const char *format, ...);
/* Prints the program's name and version, and exits. */
_Noreturn void print_version(const char *program);

/* Parses a decimal integer from `minimum` to `maximum`, inclusive. */
uint64_t parse_count(const char *name, const char *text, uint64_t minimum, uint64_t maximum);
/* Parses a size such as 512M or 1.5G, and returns it in bytes. The size must be 0 or at least 1 MiB. */
uint64_t parse_size(const char *name, const char *text);
/* Parses a number of CPUs such as 4, 0.25 or 0, and returns it in thousandths. */
uint64_t parse_millicpus(const char *name, const char *text);
/* Parses a duration such as 1.5 (seconds), 2m or 1h30m, and returns milliseconds. */
uint64_t parse_duration(const char *name, const char *text);
/* Parses a lease as parse_duration does, but requires at least one second, the interval between heartbeats. */
uint64_t parse_lease(const char *name, const char *text);
/* Returns the index of `text` in the NULL-terminated `choices`. */
unsigned parse_choice(const char *name, const char *text, const char *const choices[]);
/* Validates a comma-separated list of node names, and returns it. */
const char *check_nodes(const char *name, const char *text);
/* Returns the value of an environment variable, or NULL if it is unset or empty. */
const char *getenv_nonempty(const char *name);
/* Returns whether a boolean environment variable is on. Exits with a usage error if its value is invalid. */
bool getenv_boolean(const char *name);

#endif
