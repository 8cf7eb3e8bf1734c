/*
 * Reports the named pipes among a command's paths, and those paths that lead through /run or /dev/shm.
 * src/core/locality decides whether they keep the command local. `directory` is the physical working directory.
 */
#ifndef DSH_COMMAND_PATHS_H
#define DSH_COMMAND_PATHS_H

#include "fields.generated.h"

/* Appends the environment variable `PATH=...`, with those entries resolved that only pass through /run or /dev/shm. */
void put_search_path(struct buffer *buffer, const char *variable);
/* Appends the fields of REQUEST about the program, its arguments and PATH. Call put_search_path first. */
void put_command_paths(struct buffer *buffer, char *const argv[], const char *directory);
/* Appends the facts about one path, or about the value of `--option=PATH`, if it is of either kind. */
void put_path_facts(struct buffer *buffer, enum path_source source, const char *text, const char *directory);

#endif
