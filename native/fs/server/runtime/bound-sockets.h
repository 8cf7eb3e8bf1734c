/*
 * Creates the file of a remote command's Unix socket by binding a local socket, and holds that for the agent. If the
 * command then listens, so does the agent (src/agent/sockets/unix-listeners.ts). It could not do that with a file from
 * mknod(2), which would look stale to every other machine.
 */
#ifndef DSH_BOUND_SOCKETS_H
#define DSH_BOUND_SOCKETS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Finds the socket channel, if the agent has provided one. Call it before starting any other program. */
void bound_sockets_init(void);
/* Like mknodat(2), for a socket file that `command` creates. */
int make_socket_file(int directory, const char *name, mode_t mode, uint32_t command);
/* Closes a held socket, after sending it on the socket channel if `should_pass` is true. */
void release_bound_socket(uint64_t serial, bool should_pass);
/*
 * Implements `dsh-files receive-socket`, at the other end of the channel: waits for a socket, and executes `argv`
 * with that socket in the channel's place. Returns an exit status on failure.
 */
int exec_with_bound_socket(uint64_t serial, char *const argv[]);

#endif
