/*
 * Finds the files among a command's arguments and in its PATH that another node cannot get: named pipes, and
 * anything in /run or /dev/shm. src/agent/filesystem/local-only.ts decides whether they keep the command local.
 */
#ifndef DSH_COMMAND_PATHS_H
#define DSH_COMMAND_PATHS_H

#include "buffer.h"

/* Returns the value of `--option=PATH`, and any other argument as it is. */
const char *get_argument_path(const char *argument);
/* Appends the environment variable `PATH=...`, with those entries resolved that only pass through /run or /dev/shm. */
void put_search_path(struct buffer *buffer, const char *variable);
/* Returns the first directory that put_search_path has found in /run or /dev/shm, or NULL. */
const char *get_runtime_search_directory(void);
/*
 * Appends a field `tag` for the program and for each argument that leads through /run or /dev/shm. `directory` is
 * the physical working directory.
 */
void put_runtime_files(struct buffer *buffer, uint16_t tag, char *const argv[], const char *directory);
/* Likewise appends the real path of each argument that is a named pipe. */
void put_named_pipes(struct buffer *buffer, uint16_t tag, char *const argv[], const char *directory);

#endif
