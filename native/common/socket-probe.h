/* Detects stale socket files, for the broker and the agent. */
#ifndef DSH_SOCKET_PROBE_H
#define DSH_SOCKET_PROBE_H

/*
 * Returns 0 if a socket on this machine is bound to the file at `path`, ECONNREFUSED if none is, or another errno
 * value. The socket's owner notices nothing.
 */
int probe_socket_file(const char *path);

#endif
