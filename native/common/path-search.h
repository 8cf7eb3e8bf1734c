/* Looks programs up in PATH. The build hook uses this too, so its restrictions apply (hook/interposers.c). */
#ifndef DSH_PATH_SEARCH_H
#define DSH_PATH_SEARCH_H

#include <limits.h>
#include <stdbool.h>

/*
 * Finds the file that execvp(3) would execute, and stores it in `path`. A name with a slash is taken as it is.
 * `search_path` is the value of PATH, or NULL if that is unset.
 */
bool find_executable(const char *name, const char *search_path, char path[PATH_MAX]);

#endif
