/* Intercepted connect(2) calls for Unix sockets. */
#ifndef DSH_CONNECT_UNIX_H
#define DSH_CONNECT_UNIX_H

#include "broker/calls/call.h"

/* Connects to a Unix socket by its path, as the `perform` function of a call. */
int connect_unix(const struct call *call);

#endif
