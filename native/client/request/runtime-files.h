/*
 * Finds what a command's arguments and PATH name in /run and /dev/shm. src/agent/filesystem/runtime-files.ts decides
 * whether that ties the command to the local node.
 */
#ifndef DSH_RUNTIME_FILES_H
#define DSH_RUNTIME_FILES_H

#include "buffer.h"
#include "options/options.h"

/* Appends the environment variable `PATH=...`, with those entries resolved that only pass through /run or /dev/shm. */
void put_search_path(struct buffer *buffer, const char *variable);
/*
 * Appends a field `tag` for each such file that the command names, and a field `shadow_tag` for a program there
 * that hides another one in PATH. Call it after put_search_path. `directory` is the physical working directory.
 */
void put_runtime_files(struct buffer *buffer, uint16_t tag, uint16_t shadow_tag,
                       const struct options *options, const char *directory);

#endif
