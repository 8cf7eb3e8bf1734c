/* The far end of a tunnel between two daemons (src/core/wire/tunnel.ts). */
#ifndef DSH_TUNNEL_H
#define DSH_TUNNEL_H

#include <stdbool.h>

/*
 * Copies between standard input and output and the daemon's socket, until one side ends. With `prefers_own`, a
 * single-user daemon takes precedence over the system's. Returns the exit status.
 */
int run_tunnel(bool prefers_own);

#endif
