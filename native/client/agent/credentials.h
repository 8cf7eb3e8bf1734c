/*
 * Compares a client's credentials with an agent's. The agent accesses files on the client's behalf, so both
 * must have the same groups, and the same capabilities that override file permissions.
 */
#ifndef DSH_CREDENTIALS_H
#define DSH_CREDENTIALS_H

#include <stdbool.h>
#include <sys/socket.h>

#include "agent-socket.h"

/*
 * Returns true if `peer`, the process that listens on the other end of `socket`, has other credentials than
 * this process. What the kernel does not reveal counts as equal.
 */
bool has_other_credentials(int socket, const struct ucred *peer);
/* Formats the socket suffix that identifies this process's credentials. */
void format_credentials_suffix(char suffix[SOCKET_SUFFIX_BYTES]);

#endif
