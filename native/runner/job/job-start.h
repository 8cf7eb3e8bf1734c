/* Starts jobs, and keeps idle supervisors for them. */
#ifndef DSH_JOB_START_H
#define DSH_JOB_START_H

#include "job.h"

/*
 * The maximum number of idle supervisors. More are rarely useful, because new commands usually start before
 * this many supervisors have become idle.
 */
enum { IDLE_SUPERVISORS_MAX = 16 };

/*
 * Idle supervisors. They are reused because creating a process is the most expensive part of starting a
 * command.
 */
struct supervisor_pool {
	struct supervisor_handle list[IDLE_SUPERVISORS_MAX];
	size_t count;
};

/*
 * Starts the command that was decoded from `start_frame`. Returns a job to free once it has finished, or NULL
 * after sending FAILED.
 */
struct job *job_start(const struct frame *start_frame, const struct command *command,
                      struct supervisor_pool *pool, struct link *link);
/*
 * Returns a finished job's supervisor to the pool if the supervisor is reusable, and otherwise lets it exit.
 */
void release_supervisor(struct job *job, struct supervisor_pool *pool);

#endif
