/*
 * What is known of a detached job, in /var/tmp/dsh-UID/jobs/dNUMBER:
 *
 *     command          its arguments, each with a NUL behind it
 *     call, environment, directory, umask
 *                      the same for the arguments of dsh and the rest, so that dshctl can rerun it
 *     node             where it runs, up to the first NUL; empty while it waits
 *     output           what it printed; read-only if some of it is lost
 *     running-PID      a FIFO that the keeper holds open until the job ends
 *     exited-STATUS    the same FIFO afterwards; or killed-SIGNAL, lost-123, timed-out-124, not-started-STATUS
 *     dismissed        dshctl has killed or rerun it, so it does not count as failed
 *
 * What has happened is in names and modes, since these can be changed even if the disk is full. If nobody
 * holds running-PID open, the keeper was killed or the machine restarted. src/system/detached-jobs.ts reads the folder.
 */
#ifndef DSH_JOB_FOLDER_H
#define DSH_JOB_FOLDER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "outcome.h"

struct job_folder {
	/* Of the folder itself, and of the one that has those of all jobs. */
	int descriptor;
	int parent;
	char name[32];
	/* The FIFO, and its name. */
	int alive;
	char state[32];
	int output;
	uint64_t output_bytes;
};

/* False: `outcome` says why. */
bool job_folder_make(struct job_folder *folder, char *const command[], char *const call[],
                     struct outcome *outcome);
void job_folder_remove(struct job_folder *folder);
/* Removes other jobs that ended long ago, and the oldest outputs if all together are too large. */
void job_folder_remove_old(const struct job_folder *folder);
void job_folder_note_start(struct job_folder *folder, pid_t process);
void job_folder_note_node(const struct job_folder *folder, const char *node);
/* `status` is that of waitpid(2). */
void job_folder_note_end(struct job_folder *folder, enum verdict verdict, int status);
/* Keeps what the command has printed, as far as there is room. */
void job_folder_keep(struct job_folder *folder, const char *text, size_t length);

#endif
