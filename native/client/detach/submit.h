/* Implements --detach, which submits the command to the job service (src/job-service), or hands it over. */
#ifndef DSH_SUBMIT_H
#define DSH_SUBMIT_H

#include "options/options.h"

/* Submits a job, prints its ID and exits. If the job is rejected, exits as dsh would without --detach. */
_Noreturn void submit_job(const struct options *options, char *argv[]);

#endif
