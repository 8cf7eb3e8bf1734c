#include "job.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bytes.h"
#include "clock.h"
#include "descendants.h"
#include "descriptors.h"
#include "supervisor-socket.h"
#include "endpoints.h"

static void tell(const struct job *job, enum lease_word word, int value, pid_t target)
{
	struct lease_message message = {.word = word, .value = value, .target = target};
	if (job->lease < 0)
		return;
	/*
	 * A supervisor that takes no more messages loses its lease. That kills more than ABANDON
	 * would, but no later. A lost signal is accepted.
	 */
	if (!lease_send(job->lease, &message) && word != LEASE_SIGNAL)
		shutdown(job->lease, SHUT_WR);
}

static void close_streams(struct job *job)
{
	sink_close(&job->input);
	sink_close(&job->keyboard.keys);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		source_close(&job->outputs[stream]);
}

/* Call it after the end frame. */
static void close_job(struct job *job)
{
	close_streams(job);
	close_descriptor(&job->terminal);
	job->has_ended = true;
}

static void send_lost(const struct job *job, struct link *link)
{
	uint8_t payload[4 + MESSAGE_BYTES_MAX];
	write_u32(payload, (uint32_t)job->command);
	char *text = (char *)payload + 4;
	int length = job->command > 0
	                     ? snprintf(text, MESSAGE_BYTES_MAX,
	                                "the supervisor of process %d was killed, and the process with it",
	                                job->command)
	                     : snprintf(text, MESSAGE_BYTES_MAX,
	                                "the supervisor of the command was killed; the command may have run");
	link_send(link, job->number, FRAME_LOST, payload, 4 + (size_t)length);
}

static void end(struct job *job, struct link *link)
{
	const struct verdict *verdict = &job->verdict;
	if (verdict->type == FRAME_LOST)
		send_lost(job, link);
	else if (verdict->type == FRAME_TIMED_OUT)
		link_send(link, job->number, FRAME_TIMED_OUT, NULL, 0);
	else
		link_send_byte(link, job->number, verdict->type, verdict->value);
	close_job(job);
}

static bool has_open_output(const struct job *job)
{
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		if (job->outputs[stream].descriptor >= 0)
			return true;
	return false;
}

/* An abandoned job ends with its supervisor. Nobody reads its output or gives credit for it. */
static void end_if_complete(struct job *job, struct link *link)
{
	if (job->has_ended || !job->verdict.is_known)
		return;
	if (job->is_abandoned ? job->lease < 0 : !has_open_output(job))
		end(job, link);
}

/* Whether some output must wait for credit, and so the end frame, too. */
static bool is_held_up(const struct job *job)
{
	for (int stream = 0; stream < STREAM_COUNT; stream += 1) {
		const struct source *output = &job->outputs[stream];
		if (output->descriptor >= 0 && output->is_limited && output->window < output->left)
			return true;
	}
	return false;
}

/* Only the first outcome counts, because an abandoned job may report two. */
static void decide(struct job *job, uint8_t type, int value, struct link *link)
{
	uint8_t ending[] = {type, (uint8_t)value};
	if (job->verdict.is_known)
		return;
	job->verdict = (struct verdict){true, type, (uint8_t)value};
	if (job->keeps_output)
		return;
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		source_limit(&job->outputs[stream]);
	if (is_held_up(job) && type != FRAME_LOST)
		link_send(link, job->number, FRAME_ENDING, ending,
		          type == FRAME_TIMED_OUT ? 1 : sizeof ending);
}

/* The supervisor was killed. It may have started the command without reporting that yet. */
static void lose_supervisor(struct job *job, struct link *link)
{
	close_descriptor(&job->lease);
	if (job->verdict.is_known)
		return;
	announce(job, link);
	signal_session(job->supervisor, SIGKILL, 0);
	/* No frame of a stream may come before STARTED. */
	if (job->command == 0)
		close_streams(job);
	decide(job, FRAME_LOST, 0, link);
}

static void hear(struct job *job, const struct lease_message *message, struct link *link)
{
	int value = message->value;
	uint8_t usage[4];
	if (message->word != LEASE_STARTED)
		announce(job, link);
	switch (message->word) {
	case LEASE_STARTED:
		job->command = value;
		announce_soon(job);
		break;
	case LEASE_FAILED:
		link_send_failure(link, job->number, (uint8_t)value, message->text, message->text_length);
		close_job(job);
		break;
	case LEASE_STOPPED:
		keyboard_catch_up(job, link);
		link_send_byte(link, job->number, FRAME_STOPPED, (uint8_t)value);
		break;
	case LEASE_ENDED:
		job->has_free_supervisor = message->is_free;
		write_u32(usage, message->cpu_ms);
		link_send(link, job->number, FRAME_USAGE, usage, sizeof usage);
		if (WIFSIGNALED(value))
			decide(job, FRAME_SIGNALLED, WTERMSIG(value), link);
		else
			decide(job, FRAME_EXITED, WEXITSTATUS(value), link);
		break;
	case LEASE_CHANGED:
	case LEASE_NOTICE:
		link_send(link, job->number, message->word == LEASE_CHANGED ? FRAME_CHANGED : FRAME_NOTICE,
		          message->text, message->text_length);
		break;
	case LEASE_BACKGROUND:
		link_send(link, job->number, FRAME_BACKGROUND, NULL, 0);
		break;
	case LEASE_TIMED_OUT:
		decide(job, FRAME_TIMED_OUT, 0, link);
		break;
	}
}

static void hear_all(struct job *job, struct link *link)
{
	struct lease_message message;
	while (!job->has_ended && job->lease >= 0) {
		enum lease_state state = lease_receive(job->lease, &message);
		if (state == LEASE_SILENT)
			return;
		if (state == LEASE_GONE)
			lose_supervisor(job, link);
		else
			hear(job, &message, link);
	}
}

static void break_output(struct job *job, int stream)
{
	struct source *output = &job->outputs[stream];
	/* Hang up the terminal. For that, all our descriptors of it must be closed. */
	if (output->descriptor >= 0 && output->is_terminal) {
		close_descriptor(&job->terminal);
		sink_close(&job->keyboard.keys);
		if (job->input.is_terminal)
			sink_close(&job->input);
	}
	source_close(output);
}

bool job_receive(struct job *job, const struct frame *frame, struct link *link)
{
	const uint8_t *payload = frame->payload;
	switch (frame->type) {
	case FRAME_DATA:
		if (payload[0] == KEYBOARD_STREAM)
			return keyboard_type(job, link, payload + 1, frame->length - 1);
		return payload[0] != STDIN_FILENO ||
		       sink_data(&job->input, link, payload + 1, frame->length - 1);
	case FRAME_KEYS:
		keyboard_ask(&job->keyboard);
		break;
	case FRAME_EOF:
		if (payload[0] == 0)
			sink_eof(&job->input);
		break;
	case FRAME_CREDIT:
		if (payload[0] < STREAM_COUNT)
			job->outputs[payload[0]].window += read_u32(payload + 1);
		break;
	case FRAME_BROKEN:
		if (payload[0] < STREAM_COUNT)
			break_output(job, payload[0]);
		break;
	case FRAME_SIGNAL:
		keyboard_signal(&job->keyboard, payload[0]);
		tell(job, LEASE_SIGNAL, payload[0], terminal_target(job->terminal, payload[0]));
		break;
	case FRAME_RESIZE:
		terminal_resize(job->terminal, read_u16(payload), read_u16(payload + 2));
		break;
	case FRAME_ABANDON:
		job->is_abandoned = true;
		tell(job, LEASE_ABANDON, 0, 0);
		break;
	default:
		break;
	}
	end_if_complete(job, link);
	return true;
}

static int watch_output(const struct source *output, struct watch_list *list)
{
	if (!source_is_waiting(output))
		return -1;
	list->is_urgent = list->is_urgent || source_is_urgent(output);
	return watch_add(list, output->descriptor, POLLIN);
}

void job_watch(struct job *job, struct watch_list *list, const struct link *link)
{
	list->wait_ms = shorter_wait_ms(list->wait_ms, ms_until(job->announce_by_ms));
	/* No frame of a stream may come before STARTED, nor with FAILED. */
	bool is_held = job->command == 0 || link_is_congested(link);
	job->watched_lease =
		job->lease >= 0 && !link_is_choked(link) ? watch_add(list, job->lease, POLLIN) : -1;
	job->watched_input = sink_watch(&job->input, list);
	keyboard_watch(job, list);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		job->watched_outputs[stream] = is_held ? -1 : watch_output(&job->outputs[stream], list);
}

static void handle_output(struct job *job, int stream, const struct watch_list *list, struct link *link)
{
	struct source *output = &job->outputs[stream];
	int place = job->watched_outputs[stream];
	if (place < 0 || link_is_congested(link))
		return;
	if (!watch_has(list, place) && !source_is_urgent(output))
		return;
	/* A pipe that has only ended leaves nothing to send. */
	if (output->is_terminal || list->entries[place].revents != POLLHUP)
		announce(job, link);
	keyboard_read_output(job, output, link);
}

void job_handle(struct job *job, const struct watch_list *list, struct link *link)
{
	if (watch_has(list, job->watched_input))
		sink_write(&job->input, link);
	keyboard_handle(job, list, link);
	for (int stream = 0; stream < STREAM_COUNT; stream += 1)
		handle_output(job, stream, list, link);
	if (watch_has(list, job->watched_lease))
		hear_all(job, link);
	if (job->announce_by_ms <= now_ms())
		announce(job, link);
	end_if_complete(job, link);
}

void job_free(struct job *job)
{
	buffer_free(&job->input.pending);
	buffer_free(&job->keyboard.keys.pending);
	free(job);
}
