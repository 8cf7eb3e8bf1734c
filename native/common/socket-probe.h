/* Inspects Unix sockets, for the broker and for Node.js programs, which lack these system calls. */
#ifndef DSH_SOCKET_PROBE_H
#define DSH_SOCKET_PROBE_H

/*
 * Returns 0 if a socket on this machine is bound to the file at `path`, ECONNREFUSED if none is, or another errno
 * value. The socket's owner notices nothing.
 */
int probe_socket_file(const char *path);
/* Prints the user ID of a connected socket's peer. Returns an exit status. */
int print_peer_uid(int socket);
/* Prints the path that a connected socket's peer has passed to bind(2), without a newline. Returns an exit status. */
int print_peer_name(int socket);

#endif
