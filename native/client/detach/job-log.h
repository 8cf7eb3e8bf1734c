/*
 * Appends to a job's log, which is the file logs/TASK/SEGMENT. Only the log of an earlier dsh has another
 * segment than 0. src/clients/jobs/job-log.ts reads them.
 */
#ifndef DSH_JOB_LOG_H
#define DSH_JOB_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A log. No file is created until there is output. */
struct job_log {
	/* The user's job directory, and the task's number. */
	int directory;
	const char *task;
	/* The number of the last segment, and its descriptor or -1. */
	uint64_t segment;
	int file;
	/* True if output was lost, as on a full disk. */
	bool is_incomplete;
};

/* Appends to the log, unless the disk is nearly full. After an error, later output is still written if possible. */
void job_log_append(struct job_log *log, const char *text, size_t length);

#endif
