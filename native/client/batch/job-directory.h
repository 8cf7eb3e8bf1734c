/* The node-local directory of a batch job, which has its script, its sockets and its TMPDIR. */
#ifndef DSH_BATCH_JOB_DIRECTORY_H
#define DSH_BATCH_JOB_DIRECTORY_H

#include <limits.h>
#include <sys/types.h>

/* A job's directory, and the _guard_: a process that kills the script and removes the directory if the runner is killed. */
struct job_directory {
	char path[PATH_MAX];
	pid_t guard;
	/* The pipe whose end of file alerts the guard. */
	int guard_pipe;
};

/* Creates the directory and starts its guard. Exits on failure. */
void create_job_directory(struct job_directory *directory, const char *name);
/* Returns the path of an entry, in a static buffer. */
const char *locate_in_job_directory(const struct job_directory *directory, const char *name);
/* Returns a socket that listens at an entry. Exits on failure. */
int listen_in_job_directory(const struct job_directory *directory, const char *name);
/* Tells the guard which session to kill. */
void guard_script(const struct job_directory *directory, pid_t session);
/* Removes the directory, and stops its guard. */
void remove_job_directory(struct job_directory *directory);
/* Prints "cannot ACTION PATH" with the reason in errno, and exits with status 1. */
_Noreturn void fail_batch_job(const char *action, const char *path);

#endif
