/*
 * The state of a detached job, stored in /var/tmp/dsh-UID/jobs/dNUMBER:
 *
 *     command          the command's arguments, each NUL-terminated
 *     call             the arguments of dsh itself, in the same format, for `dshctl rerun`
 *     environment, directory, umask
 *                      the caller's context, in the same format, also for `dshctl rerun`
 *     node             the node that runs the job, up to the first NUL; empty while it is pending
 *     output           the job's output; read-only if some output was lost
 *     running-PID      a FIFO that the supervisor holds open until the job exits
 *     exited-STATUS    the FIFO's name once the job has exited; other outcomes use killed-SIGNAL, lost-123,
 *                      timed-out-124 or not-started-STATUS
 *     dismissed        created when dshctl kills or reruns the job; the job then does not count as failed
 *
 * State changes are recorded in file names and modes, because those can change even on a full disk. If no
 * process holds running-PID open, the supervisor was killed or the node rebooted. src/system/detached-jobs.ts reads
 * the directory.
 */
#ifndef DSH_JOB_DIRECTORY_H
#define DSH_JOB_DIRECTORY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "outcome.h"

/* An open job directory. */
struct job_directory {
	/* Descriptors of this directory and of its parent, which holds all of the user's jobs. */
	int descriptor;
	int parent;
	/* The job ID, which is also the name of this directory. */
	char id[32];
	/* The FIFO's descriptor and its current file name, which is the job's state. */
	int fifo;
	char state[32];
	/* The descriptor of the file `output`, and the number of bytes written to it. */
	int output;
	uint64_t output_bytes;
};

/*
 * Creates the directory and files of a new job, with the next free job ID. `dsh_arguments` are the arguments of
 * dsh itself. Returns false and sets `outcome` on failure.
 */
bool job_directory_create(struct job_directory *job, char *const command[], char *const dsh_arguments[],
                          struct outcome *outcome);
/* Removes the directory, unless a supervisor still holds its lock. */
void job_directory_remove(struct job_directory *job);
/*
 * Removes other jobs that finished over 30 days ago, and discards the output of the oldest jobs if the total
 * size of all output is too large.
 */
void job_directory_prune(const struct job_directory *job);
/* Records that the job is running, with `pid` as its background client (see detach.c). */
void job_directory_record_start(struct job_directory *job, pid_t pid);
/* Records the node that runs the job, or "" while it is pending. */
void job_directory_record_node(const struct job_directory *job, const char *node);
/* Records how the job exited, and wakes up processes that wait for it. `status` comes from waitpid(2). */
void job_directory_record_exit(struct job_directory *job, enum outcome_kind kind, int status);
/*
 * Appends to the file `output`. If the size limit or a full disk causes any output to be lost, makes the file
 * read-only.
 */
void job_directory_append_output(struct job_directory *job, const char *text, size_t length);

#endif
