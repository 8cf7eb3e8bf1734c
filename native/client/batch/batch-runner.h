/*
 * The _runner_ of a batch job: the command that the job service starts on the job's node. It runs the script, or holds
 * the allocation of an srun, and cleans up after it (docs/internals/jobs.md).
 */
#ifndef DSH_BATCH_BATCH_RUNNER_H
#define DSH_BATCH_BATCH_RUNNER_H

/* Runs the attempt that has this name, and exits as its script does. */
_Noreturn void run_batch_job(const char *name);

#endif
