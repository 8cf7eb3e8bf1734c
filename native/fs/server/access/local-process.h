/*
 * Decides whether the local process with a certain ID may have changed a file (pid-names.h). Linux does not tell an
 * unprivileged process who has made a change, so these functions rule out only the processes that cannot have.
 */
#ifndef DSH_SERVER_LOCAL_PROCESS_H
#define DSH_SERVER_LOCAL_PROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Returns whether `pid` is a live process of the local user that had started at a file's timestamp `time_ms`. */
bool has_run_since(pid_t pid, int64_t time_ms);
/* Returns whether `pid` is a live process of the local user, or one that has started and exited just now. */
bool may_be_active(pid_t pid);

#endif
