/* Infers the purpose of an inherited descriptor from the command's arguments, the environment and the file's name. */
#ifndef DSH_DESCRIPTOR_USES_H
#define DSH_DESCRIPTOR_USES_H

#include "input-file.h"

/* The ways in which arguments can mention descriptor 3: `/dev/fd/3`, `>&3` and `flock -n 3`. */
enum { USE_PATH = 1, USE_REDIRECTION = 2, USE_LOCK = 4 };

/* Returns the USE_* bits for a descriptor. */
int find_descriptor_uses(char *const argv[], int descriptor);
/* Returns an inherited descriptor that the arguments name by its path, as after process substitution, or -1. */
int find_substituted_descriptor(char *const argv[]);
/* Returns whether a descriptor belongs to make's jobserver, or to an outer dsh that runs its command locally. */
bool is_internal_descriptor(int descriptor, const struct stat *status);
/* Returns whether a file is empty and has a path like /run/lock/a, a.lock or lockfile. */
bool looks_like_lock_file(const struct input_file *file);

#endif
