/* Starts a job, up to the fork of its supervisor, and tells the client that it runs. */
#include "job.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "clock.h"
#include "endpoints.h"
#include "frame.h"
#include "supervisor-socket.h"
#include "memory.h"
#include "supervisor.h"

enum { ANNOUNCE_MS = 10 };

static struct job *create(uint32_t number, const struct command *command, const struct endpoints *ends)
{
	struct job *job = allocate(1, sizeof *job);
	job->number = number;
	job->terminal = ends->terminal;
	job->announce_by_ms = NEVER;
	job->view = command->view;
	job->guest_nice = command->guest_nice;
	job->keeps_output = command->keeps_output;
	sink_init(&job->input, ends->input, number, 0);
	job->input.is_terminal = (command->terminals & 1) != 0;
	for (uint8_t stream = 0; stream < STREAM_COUNT; stream += 1) {
		source_init(&job->outputs[stream], ends->outputs[stream], number, stream);
		job->outputs[stream].is_output = true;
		job->outputs[stream].is_terminal = stream == 0 || (command->terminals & (1 << stream)) != 0;
		job->outputs[stream].has_reports =
			job->outputs[stream].is_terminal && terminal_has_client(command);
	}
	keyboard_init(job, command);
	job->watched_lease = job->watched_input = -1;
	memset(job->watched_outputs, -1, sizeof job->watched_outputs);
	return job;
}

/* Forks the supervisor. False: see errno. */
static bool fork_supervisor(struct job *job, const struct command *command, struct endpoints *ends)
{
	int lease[2];
	if (!lease_open(lease))
		return false;
	job->supervisor = fork();
	if (job->supervisor == 0)
		supervise(command, ends, lease[1]);
	close(lease[1]);
	if (job->supervisor < 0)
		close(lease[0]);
	else
		job->lease = lease[0];
	return job->supervisor > 0;
}

/*
 * Hands the command to a free supervisor. One that is in a view cannot leave it. One that is to have a terminal or
 * GPUs must be new.
 */
static bool use_spare(struct job *job, const struct frame *start, const struct command *command,
                      const struct endpoints *ends, struct spares *spares)
{
	bool is_possible =
		command->terminals == 0 && command->gpu_count == 0 && start->length <= HANDED_BYTES_MAX;
	for (size_t i = spares->count; is_possible && i-- > 0;) {
		struct spare spare = spares->list[i];
		if ((spare.view != 0 && spare.view != command->view) ||
		    spare.guest_nice != command->guest_nice)
			continue;
		spares->count -= 1;
		spares->list[i] = spares->list[spares->count];
		job->lease = spare.lease;
		job->supervisor = spare.supervisor;
		if (lease_hand_over(spare.lease, start->payload, start->length, ends->command))
			return true;
		close(spare.lease);
	}
	return false;
}

void release_supervisor(struct job *job, struct spares *spares)
{
	struct lease_message release = {.word = LEASE_RELEASE};
	if (job->lease < 0)
		return;
	if (!job->has_free_supervisor) {
		/* Without RELEASE, the supervisor would kill everything. */
		lease_send(job->lease, &release);
		close(job->lease);
		return;
	}
	/* The oldest may be in a view that is gone. */
	if (spares->count == SPARES_MAX) {
		close(spares->list[0].lease);
		spares->count -= 1;
		memmove(spares->list, spares->list + 1, spares->count * sizeof spares->list[0]);
	}
	spares->list[spares->count++] =
		(struct spare){job->lease, job->supervisor, job->view, job->guest_nice};
}

struct job *job_start(const struct frame *start, const struct command *command, struct spares *spares,
                      struct link *link)
{
	uint32_t number = start->job;
	struct failure failure = {0};
	struct endpoints ends;
	struct job *job = NULL;
	bool is_started = endpoints_open(&ends, command);
	if (is_started) {
		job = create(number, command, &ends);
		is_started =
			use_spare(job, start, command, &ends, spares) || fork_supervisor(job, command, &ends);
	}
	if (is_started) {
		endpoints_close_command(&ends);
		return job;
	}
	failure_set(&failure, FAILURE_SPAWN_FAILED, "%s: %s", command->arguments[0], strerror(errno));
	link_send_failure(link, number, (uint8_t)failure.reason, failure.message, failure.length);
	if (job != NULL) {
		endpoints_close(&ends);
		sink_close(&job->keyboard.keys);
		free(job);
	}
	return NULL;
}

/*
 * A client with input to send waits for STARTED, so it gets it at once. Any other client needs it only
 * before the next frame, and then it travels with the first output or the end. For a short command, that
 * saves a packet and a wake-up of each of the five processes on the way. But STARTED also says that the
 * command is no longer safe to run again, so the delay is only as long as a trivial command takes.
 */
void announce_soon(struct job *job)
{
	job->announce_by_ms = now_ms() + (job->input.descriptor < 0 ? ANNOUNCE_MS : 0);
}

void announce(struct job *job, struct link *link)
{
	uint8_t clock[8];
	uint8_t pid[4];
	if (job->announce_by_ms == NEVER)
		return;
	write_u64(clock, (uint64_t)wall_clock_ms());
	write_u32(pid, (uint32_t)job->command);
	link_send(link, job->number, FRAME_CLOCK, clock, sizeof clock);
	link_send(link, job->number, FRAME_STARTED, pid, sizeof pid);
	job->announce_by_ms = NEVER;
}
