/* Makes flock(2) on a forwarded directory apply across nodes (flock-interception.h). */
#ifndef DSH_FLOCK_FILTER_H
#define DSH_FLOCK_FILTER_H

#include <stdint.h>

/*
 * Routes the flock(2) calls of this process and its future descendants to the lock broker of a `dsh-files mount` process. Call it once, right
 * after joining the namespaces: the capabilities that the process then has let it install a filter without
 * setting no_new_privs. Does nothing if there is no broker, or if the kernel refuses the filter.
 */
void intercept_flock(uint64_t namespace_pid);

#endif
