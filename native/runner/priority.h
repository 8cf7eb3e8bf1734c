/*
 * The owner of a machine comes before commands from other machines. They get at least a certain nice value: that of the
 * cluster file, or 19 where somebody else sits. With 19, they use only what the CPUs and disks have left.
 */
#ifndef DSH_GUEST_H
#define DSH_GUEST_H

#include <stdbool.h>

/* How often the kernel lets ordinary users change the priority of a session, all of them together. */
enum { LOWER_SESSION_MS = 100 };

/* The value for a command that starts now, if the cluster file has none. */
int usual_guest_nice(void);
/* For this process and all that it starts. */
void lower_process(int nice);
/*
 * Many kernels share the CPUs between sessions first, so a nice value counts only inside of one (sched(7),
 * autogroup). Returns false if it must be tried again after LOWER_SESSION_MS.
 */
bool lower_session(int nice);

#endif
