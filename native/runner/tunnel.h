/* The remote end of a tunnel between two daemons (src/core/wire/tunnel.ts). */
#ifndef DSH_TUNNEL_H
#define DSH_TUNNEL_H

#include <stdbool.h>

/*
 * Copies standard input to the daemon's tunnel socket, and the socket to standard output, until either side
 * closes. With `prefers_user_daemon` (`--tunnel own`), the daemon of a single-user cluster takes precedence
 * over that of the system-wide cluster. Returns the exit status.
 */
int run_tunnel(bool prefers_user_daemon);

#endif
