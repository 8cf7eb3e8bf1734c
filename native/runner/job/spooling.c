/* Spools a job's output during an outage, and measures for how long the command is blocked all the same. */
#include "spooling.h"

#include <fcntl.h>
#include <sys/ioctl.h>

#include "clock.h"
#include "job.h"

enum {
	/* The silence after which an outage begins. To be wrong about that costs only disk space. */
	OUTAGE_SILENCE_MS = 3 * HEARTBEAT_MS,
	/* How often to check for an outage, a blocked writer and free disk space, which no event reports. */
	CHECK_INTERVAL_MS = 500,
	/* The most that FIONREAD shows of what a terminal has buffered. */
	TERMINAL_READ_BUFFER_BYTES = 4096,
};

/* Returns true if an output that nothing reads has filled up. A pipe can be full with half of its pages' bytes. */
static bool is_backed_up(const struct source *output)
{
	int unread_bytes;
	int pipe_bytes = fcntl(output->descriptor, F_GETPIPE_SZ);
	int capacity_bytes = pipe_bytes > 0 ? pipe_bytes : TERMINAL_READ_BUFFER_BYTES;
	return ioctl(output->descriptor, FIONREAD, &unread_bytes) == 0 && unread_bytes >= capacity_bytes / 2;
}

static void set_blocked(struct spooling *spooling, bool is_blocked)
{
	int64_t time_ms = now_ms();
	if (spooling->blocked_since_ms != NEVER)
		spooling->blocked_ms += time_ms - spooling->blocked_since_ms;
	spooling->blocked_since_ms = is_blocked ? time_ms : NEVER;
}

/* Adds one entry for each output. poll(2) ignores those with a negative descriptor. */
static void watch_outputs(struct job *job, struct watch_list *list, const struct link *link)
{
	bool is_blocked = false;
	job->spooling.first_watch_index = (int)list->count;
	for (size_t i = 0; i < job_count_outputs(job); i += 1) {
		struct source *output = job_get_output(job, i);
		bool can_send = source_should_poll(output) && !link_is_congested(link);
		bool should_spool = !can_send && source_has_writer(output);
		bool has_room = should_spool && spool_make_room(&output->spool);
		watch_add(list, has_room ? output->descriptor : -1, POLLIN);
		is_blocked |= should_spool && !has_room && is_backed_up(output);
	}
	set_blocked(&job->spooling, is_blocked);
}

void spooling_watch(struct job *job, struct watch_list *list, struct link *link, int64_t silence_ms)
{
	job->spooling.first_watch_index = -1;
	if (!job->spooling.is_enabled)
		return;
	list->wait_ms = min_timeout_ms(list->wait_ms, CHECK_INTERVAL_MS);
	if (silence_ms >= OUTAGE_SILENCE_MS)
		watch_outputs(job, list, link);
	else
		spooling_report(job, link);
}

void spooling_handle_events(struct job *job, const struct watch_list *list)
{
	int first_index = job->spooling.first_watch_index;
	for (size_t i = 0; first_index >= 0 && i < job_count_outputs(job); i += 1)
		if (watch_is_ready(list, first_index + (int)i))
			source_spool(job_get_output(job, i));
}

void spooling_report(struct job *job, struct link *link)
{
	set_blocked(&job->spooling, false);
	struct spool_report_frame report = {.blocked_ms = (uint64_t)job->spooling.blocked_ms};
	job->spooling.blocked_ms = 0;
	for (size_t i = 0; i < job_count_outputs(job); i += 1) {
		struct source *output = job_get_output(job, i);
		if (output->has_lost_spool)
			report.has_lost_output = true;
		output->has_lost_spool = false;
	}
	if (report.blocked_ms == 0 && !report.has_lost_output)
		return;
	uint8_t payload[SPOOL_REPORT_FRAME_BYTES];
	encode_spool_report_frame(payload, report);
	link_send(link, job->number, FRAME_SPOOL_REPORT, payload, sizeof payload);
}
