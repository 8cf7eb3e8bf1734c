/* Reads from /proc how a process would react to a signal, and how it is connected to others. */
#ifndef DSH_PROCESS_STATUS_H
#define DSH_PROCESS_STATUS_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "buffer.h"

/* What a signal does to a process. One that blocks it may be reading it from a signalfd(2). */
enum disposition { SIGNAL_DEFAULT, SIGNAL_IGNORED, SIGNAL_BLOCKED, SIGNAL_CAUGHT };

/* Fields of /proc/PID/status. */
struct process_status {
	char name[16];
	pid_t parent;
	bool is_stopped, is_zombie;
	/* Whether the main thread has exited. Others may still run, but /proc then hides their descriptors. */
	bool has_exited_leader;
	/* Sets of signals, with signal 1 in bit 0. */
	uint64_t blocked, ignored, caught;
};

/* Returns the status of a process. All fields are 0 if it is gone. */
struct process_status read_process_status(pid_t pid);
/* Returns the disposition of the signal `number`. */
enum disposition read_disposition(pid_t pid, const struct process_status *status, int number);
/* Reads the name of a process's standard input, such as `pipe:[123]`. Returns false for none, or for a device. */
bool read_input_name(pid_t pid, char name[PATH_MAX]);
/* Appends the names of the files that a process has open only for writing, each with its NUL. */
void list_outputs(pid_t pid, struct buffer *names);
/* Returns whether a result of list_outputs includes `name`. */
bool contains_name(const struct buffer *names, const char *name);

#endif
