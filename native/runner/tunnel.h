/* The far end of a tunnel between two daemons (src/core/wire/tunnel.ts). */
#ifndef DSH_TUNNEL_H
#define DSH_TUNNEL_H

/* Copies between standard input and output and the daemon's socket, until one side ends. Returns the exit status. */
int run_tunnel(const char *path);

#endif
