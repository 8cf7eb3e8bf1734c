/* The attributes of the calling process that a command must have elsewhere, too. */
#ifndef DSH_CALLER_H
#define DSH_CALLER_H

#include <stdbool.h>

#include "buffer.h"
#include "outcome.h"

/*
 * The current directory as the user knows it: $PWD, perhaps through symbolic links, if it is right,
 * else the kernel's path. Returns NULL if a command cannot run there; `outcome` says why.
 */
const char *caller_directory(struct outcome *outcome);
/* The current directory without links; empty if /proc does not say it. */
const char *kernel_path(void);
/* Adds the other attributes as fields of START. */
void put_caller(struct buffer *buffer);
/* An environment may also have entries without a name or a value. */
bool is_variable(const char *entry);

#endif
