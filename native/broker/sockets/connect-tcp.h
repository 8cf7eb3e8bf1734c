/* Intercepted connect(2) calls for TCP. */
#ifndef DSH_CONNECT_TCP_H
#define DSH_CONNECT_TCP_H

#include "broker/calls/call.h"

/* Connects to a loopback port, as the `perform` function of a call. */
int connect_tcp(const struct call *call);

#endif
