/* Decodes what the job service has recorded about a job's submitter, and restores it. */
#ifndef DSH_JOB_LAUNCH_H
#define DSH_JOB_LAUNCH_H

#include "process/outcome.h"

/* See encodeLaunch in src/core/wire/job-service.ts. */
struct job_launch {
	const char *id;
	uint64_t age_ms, log_segment, log_limit_bytes;
	/* True if the job's stdin and stdout carry requests to the service. */
	bool has_channel;
	unsigned umask;
	int nice;
	char *limits, *directory;
	/* The arguments of dsh itself. */
	int argc;
	char **argv, **environment;
};

/* Decodes the body of the service's response in place. */
void job_launch_decode(struct job_launch *launch, char *body);
/* Gives this process the submitter's attributes. Exits through `outcome` if the directory is gone. */
void job_launch_apply(const struct job_launch *launch, struct outcome *outcome);

#endif
