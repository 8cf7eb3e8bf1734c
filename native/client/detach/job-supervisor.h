/*
 * The supervisor of a detached job, which the job service starts for each attempt. It forks an ordinary client,
 * logs its output, and holds its exit status until the service has stored it. So a job depends neither on a
 * running service nor on free disk space.
 */
#ifndef DSH_JOB_SUPERVISOR_H
#define DSH_JOB_SUPERVISOR_H

#include "job-launch.h"

/* Under this name, the client is a supervisor. Its argument is the task's number. */
#define JOB_SUPERVISOR_NAME "dsh-job"

/* Runs the supervisor. Returns only in the client, with `*outcome` pointing to memory that both share. */
const struct job_launch *supervise_job(const char *task, struct outcome **outcome);

/* In a job's client, these report to the supervisor. `pid` is 0 for a local command. */
void report_job_start(const char *node, uint32_t pid);
void report_job_connection(bool is_connected);
void report_job_usage(uint64_t cpu_ms, uint64_t peak_memory_bytes);

#endif
