/* Adapts a command that runs on this node's own filesystem (dsh --no-mount) to the user's login on this node. */
#ifndef DSH_NODE_LOGIN_H
#define DSH_NODE_LOGIN_H

#include "command.h"

/*
 * Replaces the caller's account and search paths in the command's environment with those of the login. If the
 * working directory is in the caller's home directory, it becomes the same relative path in the login's.
 */
void adopt_node_login(struct command *command);

#endif
