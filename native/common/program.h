/*
 * Executes a command's program. Client and runner share this code, so local and remote commands start alike.
 */
#ifndef DSH_PROGRAM_H
#define DSH_PROGRAM_H

#include <stdbool.h>
#include <stdint.h>

#include "frame.h"

/*
 * Limits the memory of this process and its future children to `bytes`. 0 means no limit.
 *
 * With systemd, the processes share the limit in one cgroup. Otherwise each gets its own RLIMIT_DATA. In both
 * cases the OOM killer picks these processes first if the node runs out of memory.
 */
void limit_memory(uint64_t bytes);

/* Returns whether `name` is an existing path or, if it has no slash, an executable file in PATH. */
bool program_exists(const char *name);
/* Sets `failure` to FAILURE_NOT_FOUND, with the message that a shell would print for `name`. */
void describe_missing_program(const char *name, struct failure *failure);

/*
 * Executes a program as execvp(3) does. Returns only on failure, after setting `failure` to the message that a
 * shell would print.
 */
void exec_program(char *const arguments[], struct failure *failure);

#endif
