/*
 * The supervisor: the parent process of a command. It watches the command, enforces the time limit and reports
 * the exit status to the runner.
 */
#ifndef DSH_SUPERVISOR_H
#define DSH_SUPERVISOR_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "command/endpoints.h"
#include "coherence-check.h"
#include "command/supervisor-socket.h"
#include "output-holders.h"
#include "process-tree.h"

/* The wait for the processes that a command has left running (leftovers.h). */
struct leftover_wait {
	struct command_outputs outputs;
	/* True from the command's exit until the job finishes. */
	bool is_waiting;
	int64_t start_ms;
	bool has_shown_notice;
	/* True from ^Z until the job is continued. */
	bool is_stopped;
};

/* The supervisor's state for its current command. */
struct supervisor {
	const struct command *command;
	/* The supervisor's end of the socket to the runner (supervisor-socket.h). */
	int supervisor_socket;
	/*
	 * A pipe from the command's process. A successful exec closes it, and a failed one writes a `struct
	 * failure` to it. -1 once the result is known.
	 */
	int exec_pipe;
	/* A signalfd(2) descriptor. */
	int signals;
	struct process_tree tree;
	struct leftover_wait leftovers;
	/*
	 * The slave of the command's terminal, or -1. The supervisor holds the slave open while the command
	 * runs, because the command may close all of its own descriptors for the terminal and later reopen it.
	 * If no process had the slave open in between, the runner would stop relaying the command's output.
	 */
	int terminal;
	/*
	 * How the command gets a regular file on the caller's stdin, and unless that is a pipe, a descriptor
	 * that shares the command's file offset. Without such a file, 0 and -1.
	 */
	enum input_method input_method;
	int input_file;
	/* True once the session has the nice level that its commands should have (priority.h). */
	bool is_session_priority_set;
	/* True if the command could not be started. */
	bool has_failed_to_start;
	/* True once the command has exited, and any wait or termination sequence has ended. */
	bool is_finished;
	/*
	 * True if the command has exited and left no state or descendants behind, so that this supervisor can
	 * run another command.
	 */
	bool is_reusable;
	/* When to report the usage next. NEVER unless a detached job is running. */
	int64_t sample_at_ms;
	/* Two reasons for a termination: MESSAGE_TERMINATE, and the time limit. */
	bool is_abandoned;
	bool is_timed_out;
	/* True once a signal from the client has been passed on. */
	bool is_signaled;
	/* True while the supervisor keeps the other process groups stopped (termination.c). */
	bool is_tree_stopped;
	/* The state of the coherence barrier, or NULL if the command needs no barrier. */
	struct coherence_check *coherence;
	/*
	 * The type of the exit message (MESSAGE_EXITED or MESSAGE_TIMED_OUT) to send once the list of changed
	 * files has been collected, or 0 if no such message is pending.
	 */
	enum supervisor_message_type pending_exit_type;
	/* The type of an exit message that waits for the changes of killed processes (command-registry.h), or 0. */
	enum supervisor_message_type delayed_exit_type;
	/* When the time limit expires. */
	int64_t deadline_ms;
};

/*
 * Runs the supervisor in a newly forked process. Starts the command, reports its state over
 * `supervisor_socket`, and follows the runner's messages (supervisor-socket.h). Afterward the supervisor waits
 * for another command if it can be reused, and exits otherwise.
 */
_Noreturn void supervise(const struct command *command, struct endpoints *ends, int supervisor_socket);

#endif
