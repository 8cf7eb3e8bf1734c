/*
 * The supervisor: the process between the runner and a command. supervisor.c runs it, supervisor-reports.c tells
 * the runner, termination.c ends its job, and gpu-locks.c holds the GPUs.
 */
#ifndef DSH_SUPERVISOR_H
#define DSH_SUPERVISOR_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "endpoints.h"
#include "coherence-check.h"
#include "supervisor-socket.h"

struct supervisor {
	const struct command *started;
	int lease;
	/* Closed by a successful exec of the command, or has its failure. -1 once that is known. */
	int report;
	int signals;
	/* The command's pid, and also its process group. */
	pid_t command;
	/*
	 * The command's side of its terminal, or -1. Kept open while the command runs, because the
	 * command may close all its descriptors of the terminal and then open it again. Without
	 * this one, that would end its output.
	 */
	int terminal;
	/* Its session has the priority that its commands should have (priority.h). */
	bool is_lowered;
	bool has_failed;
	bool is_reaped;
	/* The command has ended and left nothing behind, neither here nor below: it can take the next one. */
	bool is_free;
	/* The command's status from wait(2), and its CPU time. */
	int status;
	uint32_t cpu_ms;
	/* The process tree was asked to end, by ABANDON or the time limit. */
	bool is_ending;
	bool is_abandoned;
	bool is_timed_out;
	/* NULL: the command's files are not checked. */
	struct file_check *files;
	/* How the command ended, to be reported after its changes to files; 0: there is nothing to wait for. */
	enum lease_word end_word;
	uint64_t timeout_ms;
	/* When the time limit or the grace period ends. */
	int64_t deadline_ms;
};

/*
 * Call it in a process that was forked for it. Starts the command, reports over `lease` what
 * happens to it, and obeys the runner's messages (supervisor-socket.h). Then it takes the next command if it is free, and
 * exits otherwise.
 */
_Noreturn void supervise(const struct command *command, struct endpoints *ends, int lease);

/* These send a message to the runner. If it is gone, that is noticed when the lease is read. */
void tell(const struct supervisor *self, enum lease_word word, int value);
void tell_failure(struct supervisor *self, const struct failure *failure);
/* Reports whether the exec worked. Call it when `report` is readable or the command has ended. */
void settle_start(struct supervisor *self);
/*
 * Before the command starts: waits until its files are as the client sees them. Returns false if
 * they are not; `failure` says which.
 */
bool await_files(struct supervisor *self, struct failure *failure);
/* Reports the end, as soon as the command's changes to files are known. */
void tell_end(struct supervisor *self, enum lease_word word);
/* Goes on with that: reports the changes, that they are unknown, or what the wait is for. */
void tell_files(struct supervisor *self);

/*
 * Takes the locks of the command's GPUs, which the command inherits. Returns false if another job has
 * one of them. The caller must end then. src/core/gpus.ts describes the locks.
 */
bool hold_gpus(const struct command *command, struct failure *failure);

/* Handles children that have ended or stopped, and completes the end of the job if that was requested. */
void note_children(struct supervisor *self);
/* Asks all processes below to end. Those that are left after the grace period are killed. */
void begin_ending(struct supervisor *self, int grace_ms);
/* Ends what the command has left behind in the supervisor's session. */
void end_leftovers(struct supervisor *self);
/* Call it when the time limit or the grace period is over. */
void pass_deadline(struct supervisor *self);
/* Sends SIGKILL to all processes below, until none is left. */
void kill_everything(struct supervisor *self);

#endif
