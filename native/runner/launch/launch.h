/* Sets up the command's process between fork(2) and execve(2). */
#ifndef DSH_LAUNCH_H
#define DSH_LAUNCH_H

#include <sys/types.h>

#include "command/endpoints.h"
#include "command/command.h"

/*
 * Returns the command's environment, extended with this node's session variables (environment.h). If
 * the command sets one of those variables itself, its value wins. The result belongs to `arena`.
 */
char **make_environment(const struct command *command, struct arena *arena);

/*
 * Applies the command's attributes and execs its program with `environ`. A successful exec closes `exec_pipe`;
 * on failure, a `struct failure` is written to that pipe and the process exits. May be called after vfork(2),
 * while sharing the supervisor's memory.
 */
_Noreturn void launch(const struct command *command, const struct endpoints *ends, int supervisor_socket,
                      int exec_pipe, pid_t supervisor);

/* Removes the temporary directory of the command's compilers with its content, if there is one. */
void remove_compiler_directory(const struct command *command);

#endif
