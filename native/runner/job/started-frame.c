/* Decides when to send the STARTED frame, and sends it. */
#include "started-frame.h"

#include "clock.h"

enum { STARTED_DELAY_MS = 10 };

/*
 * Sets the time at which STARTED is sent. If the command has input, the client waits for STARTED before
 * sending that input, so STARTED is sent immediately. For any other command, STARTED is delayed so that it
 * can be sent together with the first output or the exit status. For a short command, that saves a packet,
 * and a wakeup in each process between the runner and the client. The delay is only as long as a trivial
 * command takes, because STARTED tells the client that the command is no longer safe to retry.
 */
void schedule_started_frame(struct job *job)
{
	job->started_due_ms =
		now_ms() + (job->input.descriptor < 0 && job->inherited_count == 0 ? STARTED_DELAY_MS : 0);
}

void send_started_frame(struct job *job, struct link *link)
{
	uint8_t clock[CLOCK_FRAME_BYTES];
	uint8_t pid[STARTED_FRAME_BYTES];
	if (job->started_due_ms == NEVER)
		return;
	encode_clock_frame(clock, (struct clock_frame){(uint64_t)wall_clock_ms()});
	encode_started_frame(pid, (struct started_frame){(uint32_t)job->command_pid});
	link_send(link, job->number, FRAME_CLOCK, clock, sizeof clock);
	link_send(link, job->number, FRAME_STARTED, pid, sizeof pid);
	job->started_due_ms = NEVER;
}
