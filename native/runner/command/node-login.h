/* Adapts a command that runs on this node's own filesystem (dsh --no-mount) to the user's login on this node. */
#ifndef DSH_NODE_LOGIN_H
#define DSH_NODE_LOGIN_H

#include "command.h"

/*
 * Puts the caller's variables on top of the login's, except those for the account and the search paths. If the
 * working directory is in the caller's home directory, it becomes the same relative path in the login's.
 */
void adopt_node_login(struct command *command);

#endif
