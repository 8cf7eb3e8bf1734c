/*
 * The private directory for the temporary files of a command's compilers (recipe/remote-environment.h). It is on the
 * mount namespace's own tmpfs, so it vanishes with that namespace even if no process is left to remove it.
 */
#ifndef DSH_COMPILER_DIRECTORY_H
#define DSH_COMPILER_DIRECTORY_H

#include "command/command.h"
#include "program.h"

/* Creates the directory, and calls exec_program. If it cannot be created, compilers use the caller's /tmp. */
void exec_with_compiler_directory(const struct command *command, struct failure *failure);
/* Removes the directory with its content, if the command has one. */
void remove_compiler_directory(const struct command *command);

#endif
