/*
 * A job in the runner: the socket to its supervisor, its streams and its outcome. In all functions, `link` is
 * the runner's connection to the agent, which relays frames to and from the client.
 */
#ifndef DSH_JOB_H
#define DSH_JOB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "frame.h"
#include "inherited-streams.h"
#include "keyboard.h"
#include "link.h"
#include "output-order.h"
#include "spooling.h"
#include "stream.h"

/* How the command exited. The outcome is sent to the client after all output has been relayed. */
struct job_outcome {
	bool is_known;
	/* The type of the final frame: FRAME_EXITED, FRAME_SIGNALED, FRAME_TIMED_OUT or FRAME_LOST. */
	uint8_t type;
	/* An exit status, a signal number or 0, depending on the frame type. */
	uint8_t value;
};

/* What the runner knows about a supervisor, whether busy or idle. */
struct supervisor_handle {
	/* The runner's end of the supervisor socket (supervisor-socket.h), or -1 once the supervisor has exited. */
	int socket;
	pid_t pid;
	/* The PID of the process whose namespaces the supervisor has joined (join-namespace.h), or 0. */
	uint64_t namespace_pid;
	/* The minimum nice level (priority.h), which applies to the supervisor's whole session. */
	int min_nice;
};

/* The runner's state for one command. */
struct job {
	/* The number that identifies the job in the channel's frames. */
	uint32_t number;
	struct supervisor_handle supervisor;
	/* True if the supervisor can be reused for another command. */
	bool has_reusable_supervisor;
	/* The command's PID, or 0 until it has started. */
	pid_t command_pid;
	/*
	 * When to send the STARTED frame. NEVER if the frame has already been sent, or if the command has not
	 * started yet.
	 */
	int64_t started_due_ms;
	/* The master of the command's terminal, or -1. */
	int terminal;
	/* True from MESSAGE_WAITING until the response has been sent. */
	bool should_report_closed_output;
	/*
	 * True once an ABANDON frame has arrived: the client no longer wants the command's output or result.
	 */
	bool is_abandoned;
	/* The job's lease (lease.h), or 0 if it has none or it has expired. */
	uint64_t lease_ms;
	/* Why the job will be reported as lost, whatever its exit status, or NULL. */
	const char *loss_cause;
	/* The time until which a command that dies of SIGTERM got that signal together with the runner. */
	int64_t session_stop_deadline_ms;
	/*
	 * True once the job's final frame has been sent. That frame reports the outcome or a failure to start,
	 * and the runner must send no further frames for the job.
	 */
	bool is_finished;
	struct job_outcome outcome;
	struct sink input;
	/*
	 * The initial offset of a regular file on the caller's stdin, and the read end of the input pipe,
	 * which shows how much the command has left unread. Without such a file, `input_reader` is -1.
	 */
	off_t input_offset;
	int input_reader;
	/* True if the command reads that file through the pipe. */
	bool is_input_file_piped;
	struct source outputs[STREAM_COUNT];
	/* Once the outcome is known, the outputs that a daemon still holds (late-output.h), or -1. */
	int late_outputs[STREAM_COUNT];
	struct write_barrier write_barrier;
	struct output_flush flush;
	struct spooling spooling;
	struct keyboard keyboard;
	struct inherited_stream *inherited;
	size_t inherited_count;
	/* The index of each descriptor in the current watch list (the array passed to poll(2)), or -1. */
	int socket_watch_index;
	int input_watch_index;
	int output_watch_indexes[STREAM_COUNT];
};

/* Returns the number of the job's outputs, including closed ones. */
size_t job_count_outputs(const struct job *job);
/* Returns one of the job's outputs. The standard streams come first, and then the inherited ones. */
struct source *job_get_output(struct job *job, size_t index);
/* Handles a frame from the agent. Returns false on a protocol violation. */
bool job_handle_frame(struct job *job, const struct frame *frame, struct link *link);
/* Terminates a job whose lease has expired. Its final frame will be LOST. */
void job_expire(struct job *job, struct link *link);
/* Cancels a job because its node is stopping. Its final frame will be LOST. Idempotent. */
void job_stop(struct job *job, struct link *link);
/* Closes the job's descriptors and frees its buffers. Call it after sending the final frame. */
void job_close(struct job *job);
/* Adds the job's descriptors and deadlines to the watch list. */
void job_watch(struct job *job, struct watch_list *list, const struct link *link);
/* Handles the events that poll(2) reported for the job's entries in the watch list. */
void job_handle_events(struct job *job, const struct watch_list *list, struct link *link);

#endif
