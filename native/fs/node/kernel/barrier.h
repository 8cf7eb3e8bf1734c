/* Barriers, which keep a response or a control command from overtaking invalidations. */
#ifndef DSH_BARRIER_H
#define DSH_BARRIER_H

#include "connections.h"

/* The invalidations that a barrier waits for. */
enum barrier_scope { BARRIER_CONTENT, BARRIER_ALL };

/* Completes a task once the queued invalidations in `scope` are done, which may be at once. Ignores its `run`. */
void barrier_add(const struct connections *connections, enum barrier_scope scope, struct task task);
/* Returns true if a barrier with BARRIER_CONTENT would have to wait. */
bool is_invalidating_content(const struct connections *connections);

#endif
