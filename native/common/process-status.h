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
	/* Sets of signals, with signal 1 in bit 0. */
	uint64_t blocked, ignored, caught;
};

/* Caches the names of the files that one process has open only for writing. A zeroed struct is empty. */
struct output_list {
	bool is_loaded;
	/* A NUL follows each name. */
	struct buffer names;
};

/* Returns the status of a process. All fields are 0 if it is gone. */
struct process_status read_process_status(pid_t pid);
/* Returns the disposition of the signal `number`. */
enum disposition get_disposition(const struct process_status *status, int number);
/* Returns whether two processes are known to run the same executable. */
bool has_same_program(pid_t one, pid_t other);
/* Returns whether a process sleeps in wait(2), or in sigsuspend(2), which some shells use instead. */
bool is_waiting_for_child(pid_t pid);
/* Reads the name of a process's standard input, such as `pipe:[123]`. Returns false for none, or for a device. */
bool read_input_name(pid_t pid, char name[PATH_MAX]);
/* Returns whether a process writes to the file `name`. The caller frees `cache->names`. */
bool has_output(struct output_list *cache, pid_t pid, const char *name);

#endif
