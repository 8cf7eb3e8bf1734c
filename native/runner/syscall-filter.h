/* Makes flock(2) on directories, syncfs(2) and sync(2) reach the local node (interception.h). */
#ifndef DSH_SYSCALL_FILTER_H
#define DSH_SYSCALL_FILTER_H

#include <stdint.h>

/*
 * Routes those calls of this process and its future descendants to the syscall broker of a `dsh-files mount` process. Call it once, right
 * after joining the namespaces: the capabilities that the process then has let it install a filter without
 * setting no_new_privs. Does nothing if there is no broker, or if the kernel refuses the filter.
 */
void intercept_syscalls(uint64_t namespace_pid);

#endif
