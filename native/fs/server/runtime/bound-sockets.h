/*
 * Creates the file of a remote command's Unix socket by binding a local socket, and passes that to the agent. If the
 * command then listens, so does the agent (src/agent/sockets/unix-listeners.ts). It could not do that with a file from
 * mknod(2), which would look stale to every other machine.
 */
#ifndef DSH_BOUND_SOCKETS_H
#define DSH_BOUND_SOCKETS_H

#include <stdint.h>
#include <sys/types.h>

/* Finds the socket channel, if the agent has provided one. Call it before starting any other program. */
void bound_sockets_init(void);
/* Creates a socket file for `command`, like mknodat(2). */
int make_socket_file(int directory, const char *name, mode_t mode, uint32_t command);

#endif
