/* Updates the progress record, and notifies its readers. */
#include "progress.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "environment.h"
#include "link.h"
#include "recipe/build-log.h"

static void notify_supervisor(const struct progress *progress)
{
	if (progress->supervisor != 0 && getppid() == progress->supervisor)
		kill(progress->supervisor, SIGUSR1);
}

void report_start(struct progress *progress, const char *node, uint32_t pid)
{
	snprintf(progress->node, sizeof progress->node, "%s", node);
	progress->pid = pid;
	report_connection(progress, true);
	if (progress->build != NULL)
		log_build_event(progress->build, BUILD_EVENT_START " %s",
		                is_remote_attempt(progress) ? node : "");
}

void report_connection(struct progress *progress, bool is_connected)
{
	progress->is_disconnected = !is_connected;
	notify_supervisor(progress);
}

void report_usage(struct progress *progress, uint64_t cpu_ms, uint64_t peak_memory_bytes)
{
	progress->outcome.cpu_ms = cpu_ms;
	progress->peak_memory_bytes = peak_memory_bytes;
	notify_supervisor(progress);
}

_Noreturn void report_and_exit(const struct progress *progress)
{
	if (progress->outcome_channel != 0) {
		struct link link = {.output = progress->outcome_channel};
		struct buffer report = {0};
		put_job_report_node(&report, progress->node);
		put_job_report_outcome_kind(&report, progress->outcome.kind);
		put_job_report_message(&report, progress->outcome.message);
		/* Node.js mistakes death by a real-time signal for exit status 0. */
		if (progress->outcome.kind == OUTCOME_SIGNALED)
			put_job_report_wait_status(&report, (uint64_t)progress->outcome.value);
		link_send(&link, CLIENT_JOB, FRAME_JOB_REPORT, buffer_front(&report), buffer_length(&report));
		link_flush(&link);
	}
	outcome_exit(&progress->outcome);
}

bool is_remote_attempt(const struct progress *progress)
{
	return progress->pid != 0 && strcmp(progress->node, host_name()) != 0;
}
