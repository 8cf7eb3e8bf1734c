/* Turns a child of the supervisor into a copy of the process that submitted the job. */
#include "job-launch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "diagnostic.h"
#include "memory.h"

static char *take_string(char **next)
{
	char *text = *next;
	*next += strlen(text) + 1;
	return text;
}

static char **take_list(char **next, int *count)
{
	*count = atoi(take_string(next));
	char **list = allocate((size_t)*count + 1, sizeof *list);
	for (int i = 0; i < *count; i += 1)
		list[i] = take_string(next);
	return list;
}

void job_launch_decode(struct job_launch *launch, char *body)
{
	int variable_count;
	char *next = body;
	for (const char *hex = body + 1; *hex != '"'; hex += 2)
		*body++ = (char)strtol((char[]){hex[0], hex[1], '\0'}, NULL, 16);
	launch->id = take_string(&next);
	launch->age_ms = strtoull(take_string(&next), NULL, 10);
	launch->log_segment = strtoull(take_string(&next), NULL, 10);
	launch->log_limit_bytes = strtoull(take_string(&next), NULL, 10);
	launch->has_channel = atoi(take_string(&next)) != 0;
	launch->umask = (unsigned)atoi(take_string(&next));
	launch->nice = atoi(take_string(&next));
	launch->limits = take_string(&next);
	launch->directory = take_string(&next);
	launch->argv = take_list(&next, &launch->argc);
	launch->environment = take_list(&next, &variable_count);
}

/* Returns false if the hard limit of this process is below one of the soft limits. */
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

void job_launch_apply(const struct job_launch *launch, struct outcome *outcome)
{
	environ = launch->environment;
	umask(launch->umask);
	if (setpriority(PRIO_PROCESS, 0, launch->nice) < 0)
		print_diagnostic("cannot restore the nice value %d: %s", launch->nice, strerror(errno));
	if (!apply_limits(launch->limits))
		print_diagnostic("the job runs with lower resource limits than it was submitted with");
	if (chdir(launch->directory) == 0)
		return;
	outcome_not_started(outcome, "cannot enter %s: %s", launch->directory, strerror(errno));
	outcome_exit(outcome);
}
