/* Turns a child of the supervisor into a copy of the process that submitted the job. */
#include "job-launch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "diagnostic.h"

/*
 * Applies the submitter's resource limits. Returns false if the hard limit of this process is below one of
 * the soft limits.
 */
static bool apply_limits(char *next)
{
	bool is_complete = true;
	for (uint8_t resource = 0; resource < RLIM_NLIMITS && *next != '\0'; resource += 1) {
		struct rlimit wanted, current;
		wanted.rlim_cur = strtoull(next, &next, 10);
		wanted.rlim_max = strtoull(next, &next, 10);
		if (setrlimit(resource, &wanted) == 0 || getrlimit(resource, &current) < 0)
			continue;
		current.rlim_cur = wanted.rlim_cur;
		is_complete &= setrlimit(resource, &current) == 0;
	}
	return is_complete;
}

const struct options *job_launch_apply(const struct job_response *launch, struct outcome *outcome)
{
	int nice_value = (int)launch->nice - NICE_OFFSET;
	environ = launch->environment;
	umask((mode_t)launch->umask);
	if (setpriority(PRIO_PROCESS, 0, nice_value) < 0)
		print_diagnostic("cannot restore the nice value %d: %s", nice_value, strerror(errno));
	if (!apply_limits(launch->limits))
		print_diagnostic("the job runs with lower resource limits than it was submitted with");
	if (chdir(launch->directory) < 0) {
		outcome_not_started(outcome, "cannot enter %s: %s", launch->directory, strerror(errno));
		/* As with a missing program, this status tells the job service not to retry. */
		outcome->value = errno == ENOENT || errno == ENOTDIR ? FAILURE_NOT_FOUND : FAILURE_NO_NODE;
		outcome_exit(outcome);
	}
	struct options *options = read_options((int)launch->argv_count, launch->argv);
	put_request_detached(&options->fields, launch->id);
	put_request_job_age_ms(&options->fields, launch->age_ms);
	put_request_is_node_granted(&options->fields, launch->is_node_granted);
	return options;
}
