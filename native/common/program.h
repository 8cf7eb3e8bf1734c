/* Starts a command's program, in the same way here and on other nodes. */
#ifndef DSH_PROGRAM_H
#define DSH_PROGRAM_H

#include <stdbool.h>
#include <stdint.h>

#include "frame.h"

/*
 * Holds this process, and what it starts from now on, to so many bytes. 0: no limit.
 *
 * Where systemd runs, all of them together get a cgroup. Elsewhere, each process has the limit for
 * itself. In both cases the kernel ends these processes first if the machine has no memory left.
 */
void limit_memory(uint64_t bytes);

/* Whether there is such a program, by its path or in PATH. */
bool is_program(const char *name);
/* Says why there is none, as a shell would. */
void explain_missing(const char *name, struct failure *failure);

/*
 * Becomes the program as execvp(3) does. Returns only if that fails; `failure` then says why, as a shell
 * would.
 */
void become_program(char *const arguments[], struct failure *failure);

#endif
