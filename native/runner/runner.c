/* The runner's event loop: handles the agent's frames, polls all jobs, and enforces the leases. */
#include "runner.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "clock.h"
#include "command/command.h"
#include "descriptors.h"
#include "diagnostic.h"
#include "launch/directory-check.h"
#include "launch/priority.h"
#include "job/job-start.h"
#include "job/lease.h"
#include "link.h"
#include "logind.h"
#include "memory.h"

enum { LEASE_CHECK_MS = 500, IDLE_LEASE_CHECK_MS = 30 * 1000 };
/* How long a draining runner gives the agent to collect the last outcome and close its files. */
enum { DRAIN_LINGER_MS = 2000 };
/* The entries that start every watch list. */
enum { OUTPUT_INDEX, SIGNALS_INDEX, LOGIND_INDEX };

struct runner {
	struct link link;
	struct job **jobs;
	size_t job_count;
	/* The index of the job that is handled first. It rotates in each iteration, for fairness. */
	size_t first_job_index;
	struct watch_list list;
	struct heartbeats heartbeats;
	/* When the agent's latest frame arrived. */
	int64_t last_frame_ms;
	/* How long the runner waits for the agent once it has no jobs, or 0 for no limit. */
	uint64_t lease_ms;
	/* By how much that lease may still be extended, and the slot that an extension holds, or -1. */
	uint64_t idle_lease_ms;
	int idle_slot;
	struct mount_tracker mount_tracker;
	struct supervisor_pool pool;
	int signals;
	struct link logind;
	/* Whether new commands are rejected. */
	bool is_draining, is_node_stopping;
	/* When to exit if draining. */
	int64_t exit_at_ms;
};

static struct job *find_job(const struct runner *runner, uint32_t number)
{
	for (size_t i = 0; i < runner->job_count; i += 1)
		if (runner->jobs[i]->number == number && !runner->jobs[i]->is_finished)
			return runner->jobs[i];
	return NULL;
}

static void add_job(struct runner *runner, struct job *job)
{
	runner->jobs = reallocate(runner->jobs, runner->job_count + 1, sizeof(struct job *));
	runner->jobs[runner->job_count++] = job;
}

static void on_start(struct runner *runner, const struct frame *frame)
{
	struct command command;
	struct job *job = NULL;
	const char *error = command_decode(frame->payload, frame->length, &command);
	if (error != NULL) {
		link_send_failure(&runner->link, frame->job, FAILURE_BAD_REQUEST, error);
		command_free(&command);
		return;
	}
	if (!command.has_min_nice)
		command.min_nice = command.is_directory_check ? 0 : default_min_nice();
	/* The channel is no longer idle, even if an outage delays the heartbeat that says so. */
	if (runner->idle_lease_ms != 0)
		runner->lease_ms = SHORT_LEASE_MS;
	runner->idle_lease_ms = 0;
	if (runner->lease_ms < command.lease_ms)
		runner->lease_ms = command.lease_ms;
	if (runner->is_draining)
		link_send_failure(&runner->link, frame->job, FAILURE_NO_NODE, "the node is stopping");
	/* An outage has delayed this frame, and the agent may already have run the command elsewhere. */
	else if (lease_deadline_ms(&runner->heartbeats, command.lease_ms) <= boot_time_ms())
		link_send_failure(&runner->link, frame->job, FAILURE_NO_NODE,
		                  "the lease expired before the command arrived");
	else if (command.has_mount_generation &&
	         !record_and_check_generation(&runner->mount_tracker, command.mount_generation))
		link_send_failure(&runner->link, frame->job, FAILURE_NO_DIRECTORY,
		                  "the mounts on the remote node have just changed; try again");
	else
		job = job_start(frame, &command, &runner->pool, &runner->link);
	if (job != NULL)
		add_job(runner, job);
	command_free(&command);
}

/* Handles one frame from the agent. Returns false on a protocol violation. */
static bool on_frame(struct runner *runner, const struct frame *frame)
{
	struct job *job = find_job(runner, frame->job);
	uint32_t version;
	runner->last_frame_ms = now_ms();
	switch (frame->type) {
	case FRAME_HELLO:
		version = decode_hello_frame(frame->payload).version;
		if (version == PROTOCOL_VERSION)
			return true;
		print_diagnostic("protocol error: the agent speaks version %u, expected %d", version,
		                 PROTOCOL_VERSION);
		return false;
	case FRAME_PING:
		link_send(&runner->link, frame->job, FRAME_PONG, NULL, 0);
		return true;
	case FRAME_HEARTBEAT:
		record_heartbeat(&runner->heartbeats);
		runner->lease_ms = decode_heartbeat_frame(frame->payload).lease_ms;
		runner->idle_lease_ms = decode_heartbeat_frame(frame->payload).idle_lease_ms;
		close_descriptor(&runner->idle_slot);
		link_send(&runner->link, 0, FRAME_HEARTBEAT, frame->payload, frame->length);
		return true;
	case FRAME_START:
		if (job == NULL) {
			on_start(runner, frame);
			return true;
		}
		print_diagnostic("protocol error: job %u was started twice", frame->job);
		return false;
	default:
		/*
		 * A frame for an unknown job is harmless: the job has just finished, and the agent sent this
		 * frame before it received the job's final frame.
		 */
		if (job == NULL || job_handle_frame(job, frame, &runner->link))
			return true;
		print_diagnostic("protocol error: job %u was sent more than a window of %d bytes", frame->job,
		                 STREAM_WINDOW_BYTES);
		return false;
	}
}

static enum link_state receive_frames(struct runner *runner)
{
	struct frame frame;
	enum frame_read_result state;
	enum link_state link_state = link_receive(&runner->link, NULL);
	while ((state = link_peek_frame(&runner->link, &frame)) == FRAME_COMPLETE) {
		if (!on_frame(runner, &frame))
			return LINK_INVALID;
		link_consume_frame(&runner->link, &frame);
	}
	if (state != FRAME_INVALID)
		return link_state;
	print_diagnostic("protocol error: %s", frame.error);
	return LINK_INVALID;
}

static void remove_finished_jobs(struct runner *runner)
{
	size_t remaining = 0;
	for (size_t i = 0; i < runner->job_count; i += 1) {
		struct job *job = runner->jobs[i];
		if (job->is_finished) {
			release_supervisor(job, &runner->pool);
			free(job);
		} else
			runner->jobs[remaining++] = job;
	}
	runner->job_count = remaining;
}

/* Returns when the next lease expires. The runner's own counts only once all jobs have finished. */
static int64_t next_expiry_ms(const struct runner *runner)
{
	int64_t earliest_ms =
		runner->job_count > 0 ? NEVER : lease_deadline_ms(&runner->heartbeats, runner->lease_ms);
	for (size_t i = 0; i < runner->job_count; i += 1) {
		int64_t deadline_ms = lease_deadline_ms(&runner->heartbeats, runner->jobs[i]->lease_ms);
		earliest_ms = deadline_ms < earliest_ms ? deadline_ms : earliest_ms;
	}
	return earliest_ms;
}

static bool extend_idle_lease(struct runner *runner)
{
	if (runner->idle_lease_ms == 0 || (runner->idle_slot = claim_idle_slot()) < 0)
		return false;
	runner->lease_ms += runner->idle_lease_ms;
	runner->idle_lease_ms = 0;
	return true;
}

/* Terminates the jobs whose leases have expired. Returns false if the runner's own lease has. */
static bool enforce_leases(struct runner *runner)
{
	int64_t time_ms = boot_time_ms();
	if (time_ms < next_expiry_ms(runner))
		return true;
	for (size_t i = 0; i < runner->job_count; i += 1)
		if (lease_deadline_ms(&runner->heartbeats, runner->jobs[i]->lease_ms) <= time_ms)
			job_expire(runner->jobs[i], &runner->link);
	return runner->job_count > 0 || extend_idle_lease(runner);
}

/*
 * Returns the poll(2) timeout until the next check of the leases. They are checked at intervals, because that
 * timeout does not advance during a suspend.
 */
static int lease_check_ms(const struct runner *runner)
{
	int64_t expiry_ms = next_expiry_ms(runner);
	if (expiry_ms == NEVER)
		return -1;
	bool is_idle = runner->job_count == 0 && expiry_ms - boot_time_ms() > IDLE_LEASE_CHECK_MS;
	return is_idle ? IDLE_LEASE_CHECK_MS : LEASE_CHECK_MS;
}

/* Accepts no more commands. If the whole node or login session is stopping, also cancels the running ones. */
static void drain(struct runner *runner, bool is_node_stopping)
{
	runner->is_draining = true;
	runner->is_node_stopping |= is_node_stopping;
	link_send(&runner->link, 0, FRAME_STOPPING, NULL, 0);
	for (size_t i = 0; i < runner->job_count; i += 1)
		if (is_node_stopping)
			job_stop(runner->jobs[i], &runner->link);
		else
			runner->jobs[i]->session_stop_deadline_ms = now_ms() + SESSION_STOP_MS;
}

/* Handles signals and shutdown notices. Returns false if the runner must exit now. */
static bool handle_stop_requests(struct runner *runner)
{
	struct signalfd_siginfo info;
	while (watch_is_ready(&runner->list, SIGNALS_INDEX) &&
	       read(runner->signals, &info, sizeof info) > 0) {
		if (info.ssi_signo == SIGINT)
			return false;
		drain(runner, info.ssi_signo == SIGHUP);
	}
	if (watch_is_ready(&runner->list, LOGIND_INDEX) && logind_reports_shutdown(&runner->logind))
		drain(runner, true);
	/* Only the agent knows whether a daemon still uses its files. */
	bool is_leased = runner->lease_ms != 0 && runner->idle_lease_ms == 0;
	if (runner->job_count > 0 || (is_leased && !runner->is_node_stopping))
		runner->exit_at_ms = now_ms() + DRAIN_LINGER_MS;
	return !runner->is_draining || now_ms() < runner->exit_at_ms;
}

/* Waits for events. Returns the watch list index of the link's input, or -1. */
static int wait_for_events(struct runner *runner)
{
	struct watch_list *list = &runner->list;
	struct link *link = &runner->link;
	list->count = 0;
	list->wait_ms = runner->is_draining ? LEASE_CHECK_MS : lease_check_ms(runner);
	/*
	 * The link's output is watched even with nothing to write, so that poll(2) reports when the
	 * agent closes it.
	 */
	watch_add(list, link->output, buffer_length(&link->queued) > 0 ? POLLOUT : 0);
	watch_add(list, runner->signals, POLLIN);
	watch_add(list, runner->logind.input, POLLIN);
	int input_watch_index = link_is_full(link) ? -1 : watch_add(list, link->input, POLLIN);
	int64_t silence_ms = now_ms() - runner->last_frame_ms;
	for (size_t i = 0; i < runner->job_count; i += 1) {
		job_watch(runner->jobs[i], list, link);
		spooling_watch(runner->jobs[i], list, link, silence_ms);
	}
	while (poll(list->entries, list->count, list->wait_ms) < 0 && errno == EINTR)
		continue;
	return input_watch_index;
}

static enum link_state poll_once(struct runner *runner)
{
	enum link_state state = LINK_OPEN;
	int input_watch_index = wait_for_events(runner);
	if (runner->list.entries[OUTPUT_INDEX].revents & (POLLERR | POLLHUP | POLLNVAL) ||
	    !handle_stop_requests(runner))
		return LINK_CLOSED;
	size_t count = runner->job_count;
	for (size_t i = 0; i < count; i += 1)
		job_handle_events(runner->jobs[(runner->first_job_index + i) % count], &runner->list,
		                  &runner->link);
	runner->first_job_index = count > 0 ? (runner->first_job_index + 1) % count : 0;
	if (watch_is_ready(&runner->list, input_watch_index))
		state = receive_frames(runner);
	if (!enforce_leases(runner))
		return LINK_CLOSED;
	remove_finished_jobs(runner);
	return state == LINK_OPEN ? link_flush(&runner->link) : state;
}

bool serve_agent(int input, int output, int signals)
{
	/* The state lasts until the process exits, which closes the descriptors and so terminates the jobs. */
	static struct runner runner = {.idle_slot = -1};
	runner.link = (struct link){.input = input, .output = output};
	runner.signals = signals;
	logind_connect(&runner.logind);
	runner.heartbeats = (struct heartbeats){boot_time_ms(), boot_time_ms()};
	mount_tracker_open(&runner.mount_tracker);
	link_send_hello(&runner.link);
	enum link_state state = link_flush(&runner.link);
	while (state == LINK_OPEN)
		state = poll_once(&runner);
	return state == LINK_CLOSED;
}
