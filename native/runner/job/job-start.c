/* Starts a job by forking or reusing a supervisor. */
#include "job-start.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clock.h"
#include "command/endpoints.h"
#include "frame.h"
#include "command/supervisor-socket.h"
#include "memory.h"
#include "supervisor/supervisor.h"

static struct job *create_job(uint32_t number, const struct command *command, const struct endpoints *ends)
{
	struct job *job = allocate(1, sizeof *job);
	job->number = number;
	job->terminal = ends->terminal;
	job->started_due_ms = NEVER;
	job->supervisor.namespace_pid = command->namespace_pid;
	job->supervisor.min_nice = command->min_nice;
	job->lease_ms = command->lease_ms;
	job->spooling = (struct spooling){.is_enabled = command->spools_output, .blocked_since_ms = NEVER};
	sink_init(&job->input, ends->input, number, 0);
	job->input_offset = (off_t)command->input_file.offset;
	job->input_reader = job->flush.socket = -1;
	job->input.is_terminal = (command->terminals & 1) != 0;
	for (uint8_t stream = 0; stream < STREAM_COUNT; stream += 1) {
		source_init(&job->outputs[stream], ends->outputs[stream], number, stream);
		job->outputs[stream].is_output = true;
		/* Output 0 is used only for a terminal; see `outputs` in struct endpoints. */
		job->outputs[stream].is_terminal = stream == 0 || (command->terminals & (1 << stream)) != 0;
		job->outputs[stream].is_packet_mode =
			job->outputs[stream].is_terminal && client_does_line_editing(command);
	}
	keyboard_init(job, command);
	return job;
}

/* Forks a new supervisor. Returns false and sets errno on failure. */
static bool fork_supervisor(struct job *job, const struct command *command, struct endpoints *ends)
{
	int supervisor_socket[2];
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, supervisor_socket) < 0)
		return false;
	fcntl(supervisor_socket[0], F_SETFL, O_NONBLOCK);
	job->supervisor.pid = fork();
	if (job->supervisor.pid == 0)
		supervise(command, ends, supervisor_socket[1]);
	close(supervisor_socket[1]);
	if (job->supervisor.pid < 0)
		close(supervisor_socket[0]);
	else
		job->supervisor.socket = supervisor_socket[0];
	return job->supervisor.pid > 0;
}

/*
 * Sends the command to a suitable idle supervisor. Returns false if there is none. A supervisor cannot leave a
 * namespace that it has joined, so it then suits only commands that use the same namespace. A command with a
 * terminal or locks always needs a new supervisor.
 */
static bool reuse_supervisor(struct job *job, const struct frame *start_frame, const struct command *command,
                             const struct endpoints *ends, struct supervisor_pool *pool)
{
	bool can_reuse = command->terminals == 0 && command->gpu_count == 0 &&
	                 command->storage_lock_count == 0 && command->resource_lock == NULL &&
	                 start_frame->length <= MESSAGE_START_BYTES_MAX;
	for (size_t i = pool->count; can_reuse && i-- > 0;) {
		struct supervisor_handle idle = pool->list[i];
		if ((idle.namespace_pid != 0 && idle.namespace_pid != command->namespace_pid) ||
		    idle.min_nice != command->min_nice)
			continue;
		pool->count -= 1;
		pool->list[i] = pool->list[pool->count];
		job->supervisor.socket = idle.socket;
		job->supervisor.pid = idle.pid;
		if (supervisor_socket_send_command(idle.socket, start_frame->payload, start_frame->length,
		                                   ends->command))
			return true;
		close(idle.socket);
	}
	return false;
}

void release_supervisor(struct job *job, struct supervisor_pool *pool)
{
	struct supervisor_message release = {.type = MESSAGE_RELEASE};
	if (job->supervisor.socket < 0)
		return;
	if (!job->has_reusable_supervisor) {
		/*
		 * If the socket closed without MESSAGE_RELEASE, the supervisor would kill all remaining
		 * processes.
		 */
		supervisor_socket_send(job->supervisor.socket, &release);
		close(job->supervisor.socket);
		return;
	}
	/*
	 * Drop the oldest idle supervisor, which is the most likely to be in a namespace that is no longer
	 * used.
	 */
	if (pool->count == IDLE_SUPERVISORS_MAX) {
		close(pool->list[0].socket);
		pool->count -= 1;
		memmove(pool->list, pool->list + 1, pool->count * sizeof pool->list[0]);
	}
	pool->list[pool->count++] = job->supervisor;
}

struct job *job_start(const struct frame *start_frame, const struct command *command,
                      struct supervisor_pool *pool, struct link *link)
{
	uint32_t number = start_frame->job;
	struct failure failure = {0};
	struct endpoints ends;
	bool has_endpoints = endpoints_open(&ends, command);
	struct job *job = create_job(number, command, &ends);
	bool is_started = has_endpoints && output_order_open(job, command) &&
	                  inherited_streams_open(job, command, ends.command + STREAM_COUNT) &&
	                  (reuse_supervisor(job, start_frame, command, &ends, pool) ||
	                   fork_supervisor(job, command, &ends));
	if (is_started) {
		if (command->has_input_file) {
			job->input_reader = ends.command[STDIN_FILENO];
			ends.command[STDIN_FILENO] = -1;
		}
		endpoints_close_command_side(&ends);
		release_caller_descriptors(command);
		return job;
	}
	failure_set(&failure, FAILURE_SPAWN_FAILED, "%s: %s", command->arguments[0], strerror(errno));
	link_send_failure(link, number, (uint8_t)failure.reason, failure.message);
	endpoints_close_command_side(&ends);
	job_close(job);
	free(job);
	return NULL;
}
