/* Starts a batch script, as the job service has planned it (src/slurm/attempt-plan.ts). */
#ifndef DSH_BATCH_BATCH_SCRIPT_H
#define DSH_BATCH_BATCH_SCRIPT_H

#include <signal.h>
#include <stdbool.h>

#include "buffer.h"
#include "job-directory.h"

/* How to run an attempt. The strings point into the response. */
struct attempt_plan {
	uint64_t grace_ms;
	const char *input, *output;
	/* Empty if standard error goes to `output`. */
	const char *error;
	bool is_appended;
	/* Both end with NULL. `arguments` is empty for an allocation, which has no script. */
	char **arguments, **environment;
	const char *script;
	size_t script_length;
};

/* Appends to `strings` what the job service needs to know about this node. */
void describe_node(struct buffer *strings, const struct job_directory *directory);
/* Decodes the service's response. */
struct attempt_plan decode_plan(struct buffer *strings);
/* Writes the script to its file, and opens its three standard streams. Exits on failure. */
void prepare_script(const struct attempt_plan *plan, const struct job_directory *directory, int streams[3]);
/* Starts the script in a session of its own, so that it receives no signal that is meant for this process. */
pid_t start_script(const struct attempt_plan *plan, const int streams[3], const sigset_t *signal_mask);

#endif
