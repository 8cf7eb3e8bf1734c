/*
 * The resource lock of a job: its dedicated CPUs and reserved memory (src/core/state/resource-locks.ts). A
 * process holds at most one.
 *
 * Unlike a GPU lock, it stays with the supervisor. Otherwise a server that a build leaves behind, such as a
 * compiler cache, would hold the build's CPUs indefinitely.
 */
#ifndef DSH_RESOURCE_LOCKS_H
#define DSH_RESOURCE_LOCKS_H

#include <stdbool.h>

/*
 * Takes the lock that formatResourceLock describes in `lock`. Returns false, and holds nothing, if other jobs
 * have locked too much. Any other error is ignored, because the command can run without a lock.
 */
bool acquire_resource_lock(const char *lock);
/* Releases the lock, if this process holds one. */
void release_resource_lock(void);

#endif
