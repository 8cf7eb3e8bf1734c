/* Subjects a supervisor and its commands to the syscall broker (interception.h). */
#ifndef DSH_SYSCALL_FILTER_H
#define DSH_SYSCALL_FILTER_H

#include "command/command.h"

/*
 * Installs the seccomp filter on the first call, and tells the broker which command runs under it from now on. The
 * process must have joined the command's namespaces. Returns false and sets errno if the command needs socket
 * forwarding and cannot get it. Any other command runs without a filter if the node does not support one.
 */
bool intercept_syscalls(const struct command *command);

#endif
