/*
 * Gives the compilers of a remote command, and no other program, a temporary directory on the node. Any other
 * program might leave a file there for a later command.
 */
#ifndef DSH_REMOTE_ENVIRONMENT_H
#define DSH_REMOTE_ENVIRONMENT_H

#include "build-context.h"

/*
 * Returns the environment for the program at `path`: with TMP for a compiler, with the build hook for a program
 * that may start one, and otherwise unchanged. `storage` is as for add_build_context.
 */
char **make_remote_environment(const struct build_context *context, const char *path, char *const argv[],
                               char *const environment[], char **storage);

#endif
