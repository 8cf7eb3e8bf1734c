/* Finds the processes of a batch job on its node, and signals the script, its steps or both. */
#ifndef DSH_BATCH_JOB_PROCESSES_H
#define DSH_BATCH_JOB_PROCESSES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The processes that have a role in a batch job. */
struct batch_processes {
	/* The script, or 0 in an allocation. */
	pid_t script;
	/* The dsh process that supervises the step of an allocation, or 0, and its start time. */
	pid_t step_parent;
	uint64_t step_parent_ticks;
};

/* Records the parent of an allocation's step. */
void adopt_step(struct batch_processes *processes, pid_t step);
/* Returns whether that parent is still running. */
bool has_step_parent(const struct batch_processes *processes);
/* Returns whether the job has a process left, besides those that supervise it. */
bool has_job_processes(const struct batch_processes *processes);
/* Sends a signal to the processes that `target` names, as in `JobSignal` of src/core/wire/job-service.ts. */
void signal_job(const struct batch_processes *processes, int number, const char *target);

#endif
