/*
 * Reads the state of processes from /proc, and finds their descendants and the members of a session.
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
#include <stdint.h>
#include <sys/types.h>

/* What dsh says when it terminates the processes that have outlived their command. */
#define LEFTOVERS_MESSAGE "terminating the processes that the command has left running"
/* The remedy that follows that message, unless a signal has killed the command. */
#define LEFTOVERS_ADVICE "to let them finish, end the script with wait"

/* Fields of /proc/PID/stat, numbered as in proc(5). */
enum {
	STAT_PARENT = 4,
	STAT_FLAGS = 9,
	STAT_UTIME = 14,
	STAT_CSTIME = 17,
	STAT_START_TIME = 22,
	STAT_RSS = 24,
	STAT_FIELD_COUNT
};

/* How much of a thread's `status` file is read. */
enum { STATUS_BYTES = 4096 };

/* The results of find_descriptor if there is no such descriptor, and if the process may not be inspected. */
enum { DESCRIPTOR_ABSENT = -1, DESCRIPTOR_UNKNOWN = -2 };

/* A growable list of process IDs. */
struct descendants {
	pid_t *pids;
	size_t count;
};

/* The rules for which processes list_descendants skips, along with their own descendants. */
struct descendant_filter {
	struct descendants excluded;
	/*
	 * The session to list, or 0 for all. The processes of other sessions are skipped, but not their
	 * descendants in this one.
	 */
	pid_t session;
	/* Whether to stop each of the others as soon as it is found, so that it cannot fork again. */
	bool sends_sigstop;
	/* Whether to send SIGTERM to a skipped agent, which then exits after its last command. */
	bool drains_agent;
	/* Whether to list dsh's own services, which do not belong to the command that happened to start them. */
	bool includes_services;
};

/* Fills `list` with the descendants of `root`, parents first. The caller frees `list->pids`. */
void list_descendants(struct descendants *list, pid_t root, const struct descendant_filter *filter);
/* Adds `pid` to the end of the list. */
void append_pid(struct descendants *list, pid_t pid);
/* Returns whether `pid` is in the list. */
bool contains_pid(const struct descendants *list, pid_t pid);
/* Reads the fields of /proc/PID/stat from STAT_PARENT on. They are 0 if the process has exited. */
void read_process_stat(pid_t pid, uint64_t fields[STAT_FIELD_COUNT]);
/*
 * Reads a thread's `status` file into `text`, and returns what follows `label`, or "". `proc` is the node's /proc.
 * Reading `stat` instead would wait for a process in execve(2), which may itself be waiting for the caller.
 */
const char *read_status_field(int proc, pid_t pid, const char *label, char text[STATUS_BYTES]);
/* Returns a field of a thread's `status` file as a process ID, or 0. See read_status_field. */
pid_t read_status_pid(int proc, pid_t pid, const char *label);
/*
 * Returns the lowest descriptor of a process, from `first` on, whose link in /proc is `target`. It compares the text,
 * because following a link could block on a filesystem.
 */
int find_descriptor(pid_t pid, const char *target, int first);
/* Returns false only if `root` has descendants, and none of them has the same file open as `descriptor`. */
bool is_open_in_descendants(pid_t root, int descriptor);
/* Sends SIGKILL to every process of a session. */
void kill_session(pid_t session);

#endif
