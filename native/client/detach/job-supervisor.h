/*
 * The supervisor of a detached job, which the job service starts for each attempt. It forks an ordinary client,
 * logs its output, and holds its exit status until the service has stored it. So a job depends neither on a
 * running service nor on free disk space.
 */
#ifndef DSH_JOB_SUPERVISOR_H
#define DSH_JOB_SUPERVISOR_H

#include "options/options.h"
#include "process/progress.h"

/* Runs the supervisor. Returns only in the client, with its options and `*progress` pointing to memory that both share. */
const struct options *supervise_job(const char *task, struct progress **progress);

#endif
