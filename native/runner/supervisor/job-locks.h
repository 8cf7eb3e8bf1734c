/* The locks on the resources that are reserved for a command. */
#ifndef DSH_JOB_LOCKS_H
#define DSH_JOB_LOCKS_H

#include "command/supervisor-socket.h"

/*
 * Acquires the command's resource, storage and GPU locks; it inherits the last two. Returns false and sets
 * `failure` if another job has locked what the command needs. The supervisor must then exit, to release any
 * GPU locks that it has already acquired.
 */
bool acquire_locks(const struct command *command, struct failure *failure);
/* Closes the supervisor's descriptors for the GPU locks. Call it only once the job has no process left. */
void release_gpu_locks(void);

#endif
