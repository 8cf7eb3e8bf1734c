/* Restores what the job service has recorded about a job's submitter. */
#ifndef DSH_JOB_LAUNCH_H
#define DSH_JOB_LAUNCH_H

#include "options/options.h"
#include "service-connection.h"

/* Gives this process the submitter's attributes, and returns its options. Exits through `outcome` if the directory is gone. */
const struct options *job_launch_apply(const struct job_response *launch, struct outcome *outcome);

#endif
