/*
 * Gives a node's interactive user precedence over remote commands, by imposing a minimum nice level on those
 * commands. The level comes from the cluster's configuration file. By default, it is 19 if another user is
 * logged in at the node's console, and 0 otherwise. At 19, commands use only otherwise idle CPU and disk time.
 */
#ifndef DSH_PRIORITY_H
#define DSH_PRIORITY_H

#include <stdbool.h>

/*
 * The interval in which unprivileged users may change the nice level of an autogroup (the kernel's scheduling
 * group for a setsid(2) session) only once. The rate limit is system-wide, not per user.
 */
enum { AUTOGROUP_RETRY_MS = 100 };

/* Returns the minimum nice level for a command that starts now, if the configuration file sets none. */
int default_min_nice(void);
/* Raises the nice level of this process and its future children to at least `nice`. */
void lower_process_priority(int nice);
/*
 * Sets the nice level of this session's autogroup. Many kernels divide CPU time between sessions first, so a
 * process's nice level counts only within its session; see sched(7). Returns false if the call must be retried
 * after AUTOGROUP_RETRY_MS.
 */
bool lower_session_priority(int nice);

#endif
