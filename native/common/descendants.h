/*
 * Finds the descendants of a process, and the processes of a session.
 *
 * If the kernel has CONFIG_PROC_CHILDREN, /proc lists each process's children. Without that option,
 * list_descendants must read the parent PID of every process on the node, which takes milliseconds for a
 * thousand processes. A program that forks repeatedly, with each process living only one or two milliseconds,
 * could escape such a scan. To counter that, list_descendants can send SIGSTOP to each process as soon as it is
 * found.
 */
#ifndef DSH_DESCENDANTS_H
#define DSH_DESCENDANTS_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* A growable list of process IDs. */
struct descendants {
	pid_t *pids;
	size_t count;
	size_t capacity;
};

/*
 * Fills `list` with all descendants of `root`. If `sends_sigstop` is true, stops each one as soon as it is
 * found, so that it cannot fork again. Otherwise skips a job service and its jobs, which do not belong to the
 * command that happened to start the service. The caller frees `list->pids`.
 */
void list_descendants(struct descendants *list, pid_t root, bool sends_sigstop);
/* Sends a signal to every process of a session except `excluded`, which may be 0. */
void signal_session(pid_t session, int signal, pid_t excluded);

#endif
