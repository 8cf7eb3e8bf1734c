/*
 * Moves a command into the mount namespace that holds the caller's forwarded files. `dsh-files mount` creates
 * the namespace (native/fs/node/namespace/mount-namespace.c), and the files are accessible as long as that process runs.
 */
#ifndef DSH_JOIN_NAMESPACE_H
#define DSH_JOIN_NAMESPACE_H

#include <stdbool.h>

#include "command/command.h"

/*
 * Moves this process into the command's user and mount namespaces, if the command has any. In them, the process
 * has the caller's user ID. Returns false and sets `failure` if the namespaces no longer exist.
 */
bool join_namespace(const struct command *command, struct failure *failure);

/*
 * Returns false if the command uses a remote filesystem whose `dsh-files mount` process has exited. The
 * command's exit status is then meaningless. The agent also notices that the process has exited, and reports
 * the command as lost.
 */
bool is_remote_filesystem_alive(const struct command *command);

/*
 * Appends the node's GPU driver to LD_LIBRARY_PATH, in a copy from `arena`. The dynamic linker finds the driver
 * anyway, but Triton searches only this variable and `ldconfig -p`, which lists the caller's libraries.
 * `environment` must have space for one more entry.
 */
void add_driver_library_path(char **environment, struct arena *arena);

#endif
