#include "runner.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "clock.h"
#include "command.h"
#include "diagnostic.h"
#include "directory-check.h"
#include "priority.h"
#include "job.h"
#include "link.h"
#include "memory.h"

static const char preamble[] = "\0dsh-runner-1\n";

struct runner {
	struct link link;
	struct job **jobs;
	size_t count;
	size_t capacity;
	/* The job that is handled first. It changes each turn, so that no job has an advantage. */
	size_t first;
	struct watch_list list;
	/* The agent has said that it sends PINGs while commands run. src/agent/transport/heartbeat.ts says why. */
	bool has_heartbeats;
	unsigned missed_beats;
	int64_t next_beat_ms;
	struct proofs proofs;
	struct spares spares;
};

static void greet(struct link *link)
{
	uint8_t hello[8];
	buffer_append(&link->queued, preamble, sizeof preamble - 1);
	write_u32(hello, PROTOCOL_VERSION);
	write_u32(hello + 4, 0);
	link_send(link, 0, FRAME_HELLO, hello, sizeof hello);
}

static struct job *find_job(const struct runner *runner, uint32_t number)
{
	for (size_t i = 0; i < runner->count; i += 1)
		if (runner->jobs[i]->number == number && !runner->jobs[i]->has_ended)
			return runner->jobs[i];
	return NULL;
}

static void add_job(struct runner *runner, struct job *job)
{
	if (runner->count == runner->capacity) {
		runner->capacity = runner->capacity * 2 + 16;
		runner->jobs = reallocate(runner->jobs, runner->capacity, sizeof(struct job *));
	}
	runner->jobs[runner->count] = job;
	runner->count += 1;
}

static void refuse(struct runner *runner, uint32_t job, enum failure_reason reason, const char *text)
{
	link_send_failure(&runner->link, job, (uint8_t)reason, text, strlen(text));
}

static void on_start(struct runner *runner, const struct frame *frame)
{
	struct command command;
	struct job *job = NULL;
	const char *fault = command_decode(frame->payload, frame->length, &command);
	if (fault != NULL) {
		refuse(runner, frame->job, FAILURE_BAD_REQUEST, fault);
		return;
	}
	if (command.guest_nice < 0)
		command.guest_nice = command.is_search ? 0 : usual_guest_nice();
	if (command.proof != NO_PROOF && !is_proof_valid(&runner->proofs, command.proof))
		refuse(runner, frame->job, FAILURE_NO_DIRECTORY,
		       "file systems were mounted there just now; try again");
	else
		job = job_start(frame, &command, &runner->spares, &runner->link);
	if (job != NULL)
		add_job(runner, job);
	command_free(&command);
}

/* False: the frame breaks the protocol. */
static bool on_frame(struct runner *runner, const struct frame *frame)
{
	struct job *job = find_job(runner, frame->job);
	uint32_t version;
	switch (frame->type) {
	case FRAME_HELLO:
		version = read_u32(frame->payload);
		runner->has_heartbeats = (read_u32(frame->payload + 4) & CAPABLE_OF_HEARTBEATS) != 0;
		if (version == PROTOCOL_VERSION)
			return true;
		complain("protocol error: the agent speaks version %u, expected %d", version,
		         PROTOCOL_VERSION);
		return false;
	case FRAME_PING:
		link_send(&runner->link, frame->job, FRAME_PONG, NULL, 0);
		return true;
	case FRAME_START:
		if (job == NULL) {
			on_start(runner, frame);
			return true;
		}
		complain("protocol error: job %u was started twice", frame->job);
		return false;
	default:
		/* An unknown job has just ended: its last frame crossed with this one. */
		if (job == NULL || job_receive(job, frame, &runner->link))
			return true;
		complain("protocol error: job %u was sent more than a window of %d bytes", frame->job,
		         STREAM_WINDOW_BYTES);
		return false;
	}
}

static enum link_state receive_all(struct runner *runner)
{
	struct frame frame;
	enum frame_state state;
	char reason[FRAME_REASON_BYTES];
	enum link_state link_state = link_fill(&runner->link);
	runner->missed_beats = 0;
	while ((state = link_next(&runner->link, &frame, reason)) == FRAME_WHOLE) {
		if (!on_frame(runner, &frame))
			return LINK_INVALID;
		link_drop(&runner->link, &frame);
	}
	if (state != FRAME_INVALID)
		return link_state;
	complain("protocol error: %s", reason);
	return LINK_INVALID;
}

static void forget_ended(struct runner *runner)
{
	size_t kept = 0;
	for (size_t i = 0; i < runner->count; i += 1) {
		struct job *job = runner->jobs[i];
		if (job->has_ended) {
			release_supervisor(job, &runner->spares);
			job_free(job);
		} else
			runner->jobs[kept++] = job;
	}
	runner->count = kept;
}

static bool awaits_beats(const struct runner *runner)
{
	return runner->has_heartbeats && runner->count > 0;
}

/* Without heartbeats, a cable that was cut would go unnoticed. */
static bool is_agent_alive(struct runner *runner)
{
	if (!awaits_beats(runner))
		runner->missed_beats = 0;
	else if (now_ms() >= runner->next_beat_ms) {
		runner->missed_beats += 1;
		runner->next_beat_ms = now_ms() + HEARTBEAT_MS;
	}
	return runner->missed_beats <= HEARTBEATS_MISSED_MAX;
}

/* Waits for something to do. Returns the place of the link's input, or -1. */
static int watch_all(struct runner *runner)
{
	struct watch_list *list = &runner->list;
	struct link *link = &runner->link;
	list->count = 0;
	list->is_urgent = false;
	list->wait_ms = awaits_beats(runner) ? ms_until(runner->next_beat_ms) : -1;
	/* Always in place 0, even if there is nothing to write: poll(2) still reports if it was closed. */
	watch_add(list, link->output, buffer_length(&link->queued) > 0 ? POLLOUT : 0);
	int input = link_is_choked(link) ? -1 : watch_add(list, link->input, POLLIN);
	for (size_t i = 0; i < runner->count; i += 1)
		job_watch(runner->jobs[i], list, link);
	while (poll(list->entries, list->count, list->is_urgent ? 0 : list->wait_ms) < 0 && errno == EINTR)
		continue;
	return input;
}

static enum link_state take_turn(struct runner *runner)
{
	enum link_state state = LINK_OPEN;
	int input = watch_all(runner);
	if (runner->list.entries[0].revents & (POLLERR | POLLHUP | POLLNVAL))
		return LINK_CLOSED;
	size_t count = runner->count;
	for (size_t i = 0; i < count; i += 1)
		job_handle(runner->jobs[(runner->first + i) % count], &runner->list, &runner->link);
	runner->first = count > 0 ? (runner->first + 1) % count : 0;
	if (watch_has(&runner->list, input))
		state = receive_all(runner);
	forget_ended(runner);
	/* Treat a silent agent like a closed link: all commands end with their leases. */
	if (!is_agent_alive(runner))
		return LINK_CLOSED;
	return state == LINK_OPEN ? link_flush(&runner->link) : state;
}

/* Frees only memory. The descriptors close with the process, and the jobs end with their leases. */
static void free_all(struct runner *runner)
{
	for (size_t i = 0; i < runner->count; i += 1)
		job_free(runner->jobs[i]);
	free(runner->jobs);
	free(runner->list.entries);
	buffer_free(&runner->link.received);
	buffer_free(&runner->link.queued);
}

bool serve_agent(int input, int output)
{
	struct runner runner = {.link = {.input = input, .output = output}};
	enum link_state state;
	proofs_open(&runner.proofs);
	greet(&runner.link);
	state = link_flush(&runner.link);
	while (state == LINK_OPEN)
		state = take_turn(&runner);
	free_all(&runner);
	return state == LINK_CLOSED;
}
