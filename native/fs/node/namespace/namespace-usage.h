/* Detects whether any process, such as a daemon that a command started, still uses the mount namespace. */
#ifndef DSH_NAMESPACE_USAGE_H
#define DSH_NAMESPACE_USAGE_H

#include "node/kernel/connections.h"

/* Returns true if any process other than dsh's own uses the mount namespace. `proc` is the node's /proc. */
bool is_namespace_in_use(const struct connections *connections, int proc);

#endif
