/* The requirements of the broker and of socket forwarding. */
#ifndef DSH_SUPPORT_H
#define DSH_SUPPORT_H

#include <stdbool.h>
#include <stdint.h>

/* Returns true if the kernel is recent enough for the broker. */
bool is_kernel_supported(void);
/* Returns why this node cannot forward sockets, or NULL if it can. Forks a process. */
const char *find_forwarding_obstacle(void);
/*
 * Hands the socket on standard input to the broker of a `dsh-files mount` process, or sends FAILED over it if there
 * is an obstacle. Returns an exit status.
 */
int attach_socket_stream(uint64_t namespace_pid);

#endif
