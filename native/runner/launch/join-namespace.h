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
 * Appends the node's GPU driver directory to PATH and LD_LIBRARY_PATH, replacing those entries with copies
 * in `arena`. `environment` must have space for `count` + 1 entries.
 */
void add_gpu_driver_paths(char **environment, size_t count, struct arena *arena);

#endif
