/* Intercepted listen(2) calls. */
#ifndef DSH_LISTEN_H
#define DSH_LISTEN_H

#include "broker/calls/call.h"

/* Listens on any socket. For a server that the broker tracks, returns only when that has closed. */
int listen_and_serve(const struct call *call);

#endif
