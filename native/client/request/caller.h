/* Captures the process attributes that a remote command must inherit from the caller. */
#ifndef DSH_CALLER_H
#define DSH_CALLER_H

#include <stdbool.h>

#include "buffer.h"
#include "process/outcome.h"

/*
 * Returns the current directory as the user knows it: $PWD if it is valid, which may include symbolic links,
 * and otherwise the physical path. Returns NULL and sets `outcome` if a command cannot run in the directory.
 */
const char *caller_directory(struct outcome *outcome);
/*
 * Returns the current directory without symbolic links, in a static buffer. The result is empty if /proc is
 * unavailable.
 */
const char *physical_directory(void);
/*
 * Appends the caller's environment, umask, nice value, resource limits, groups and ignored signals to `buffer`.
 * They are encoded as fields of START, the frame that tells the runner to start the command.
 */
void put_caller_attributes(struct buffer *buffer);
/* Returns whether an entry of `environ` has the form NAME=value, which the kernel does not enforce. */
bool is_valid_variable(const char *entry);

#endif
