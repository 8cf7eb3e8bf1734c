/* Implements --detach, which submits the command to the job service (src/job-service), or hands it over. */
#ifndef DSH_SUBMIT_H
#define DSH_SUBMIT_H

#include "options/options.h"

/* Submits a job, prints its ID and exits. If the job is rejected, exits as dsh would without --detach. */
_Noreturn void submit_job(const struct options *options, char *argv[]);

/* Says that a detached job does not get stdin, if that may have data. Refusing would break `while read` loops. */
void warn_of_ignored_input(const struct options *options);

#endif
