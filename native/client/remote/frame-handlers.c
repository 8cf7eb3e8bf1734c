/* The client's handlers for frames from the agent. */
#include "frame-handlers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "diagnostic.h"
#include "memory.h"
#include "resource-locks.h"
#include "signal-handlers.h"

void handle_agent_loss(struct relay *relay, struct outcome *outcome, const char *reason)
{
	relay->is_finished = true;
	/*
	 * The agent sends a PLACED frame to the client before it sends the command to a remote node, and that
	 * frame sets `node`. So if `node` is empty, the command cannot have run.
	 */
	if (relay->node[0] == '\0' && relay->remote_pid == 0)
		outcome_not_started(outcome, "connection to the agent lost: %s", reason);
	else if (relay->remote_pid == 0)
		outcome_lost(outcome, "%s: connection to the agent lost: %s; the command may have run",
		             relay->node, reason);
	else
		outcome_lost(outcome,
		             "%s: connection to the agent lost: %s; "
		             "process %u had started, and its outcome is unknown",
		             relay->node, reason, relay->remote_pid);
}

/*
 * Stores an exit status or a failure in `outcome`. Returns true if the frame is the job's final
 * frame, the one that reports how the command finished.
 */
static bool decode_outcome(const struct frame *frame, struct outcome *outcome)
{
	switch (frame->type) {
	case FRAME_EXITED:
	case FRAME_SIGNALED:
		outcome->kind = frame->type == FRAME_EXITED ? OUTCOME_EXITED : OUTCOME_SIGNALED;
		outcome->value = frame->payload[0];
		return true;
	case FRAME_TIMED_OUT:
		outcome->kind = OUTCOME_TIMED_OUT;
		return true;
	case FRAME_LOST:
		outcome_lost(outcome, "%.*s", (int)frame->length - LOST_FRAME_BYTES,
		             frame->payload + LOST_FRAME_BYTES);
		return true;
	case FRAME_FAILED:
		outcome_not_started(outcome, "%.*s", (int)frame->length - 1, frame->payload + 1);
		outcome->value = frame->payload[0];
		return true;
	default:
		return false;
	}
}

bool was_killed_on_request(const struct relay *relay, const struct outcome *outcome)
{
	if (outcome->kind == OUTCOME_TIMED_OUT)
		return true;
	return outcome->kind == OUTCOME_SIGNALED && outcome->value >= 1 && outcome->value <= 64 &&
	       (relay->sent_signals >> (outcome->value - 1) & 1) != 0;
}

/*
 * Handles EXIT_PENDING, which means that the command has exited, but that the job's final frame will not be
 * sent until the command's output has been read. The payload is a copy of that final frame. Returns false if
 * the payload is malformed.
 */
static bool handle_exit_pending(struct relay *relay, const struct frame *frame, struct outcome *outcome)
{
	struct outcome pending_outcome = {0};
	struct frame final = {
		.type = frame->payload[0],
		.payload = frame->payload + 1,
		.length = frame->length - 1,
	};
	bool has_value = final.type == FRAME_EXITED || final.type == FRAME_SIGNALED;
	if (final.length != (has_value ? 1 : 0) || !(has_value || final.type == FRAME_TIMED_OUT))
		return false;
	decode_outcome(&final, &pending_outcome);
	relay->has_exited = true;
	if (!was_killed_on_request(relay, &pending_outcome))
		return true;
	/* The results are fetched after the final frame, and the output that precedes it may be a night's spool. */
	if (relay->options->syncs_project) {
		streams_limit_stalls(&relay->streams);
		return true;
	}
	decode_outcome(&final, outcome);
	relay->is_finished = true;
	return true;
}

static void print_notice(const struct relay *relay, const char *text, size_t length)
{
	while (length > 0 && strchr(" \n\r\t", text[length - 1]) != NULL)
		length -= 1;
	/* An interactive program leaves the cursor anywhere, and may have turned off newline translation. */
	bool is_interactive = terminal_has_command_modes(relay->terminal) && isatty(STDERR_FILENO);
	if (is_interactive)
		fputs("\r\n", stderr);
	print_diagnostic("%.*s%s", (int)length, text, is_interactive ? "\r" : "");
}

static void schedule_notice(struct relay *relay, const struct frame *frame)
{
	if (relay->options->is_quiet)
		return;
	snprintf(relay->delayed_notice, sizeof relay->delayed_notice, "%.*s",
	         (int)frame->length - DELAYED_NOTICE_FRAME_BYTES,
	         frame->payload + DELAYED_NOTICE_FRAME_BYTES);
	relay->notice_deadline_ms = now_ms() + decode_delayed_notice_frame(frame->payload).delay_ms;
}

void print_due_notice(struct relay *relay)
{
	if (relay->notice_deadline_ms == 0 || now_ms() < relay->notice_deadline_ms)
		return;
	relay->notice_deadline_ms = 0;
	if (!relay->has_exited && !relay->is_finished)
		print_notice(relay, relay->delayed_notice, strlen(relay->delayed_notice));
}

static void set_variable(const struct frame *frame)
{
	/* The string becomes part of the environment, so it is never freed. */
	putenv(memcpy(allocate(frame->length + 1, 1), frame->payload, frame->length));
}

static void record_node(struct relay *relay, const struct frame *frame)
{
	memcpy(relay->node, frame->payload, frame->length);
	relay->node[frame->length] = '\0';
	if (relay->options->verbosity > 0)
		print_diagnostic("%s", relay->node);
	/* Only the first attempt brings a STARTED frame. */
	if (relay->remote_pid != 0)
		report_start(relay->progress, relay->node, relay->remote_pid);
}

static void start_streams(struct relay *relay, uint32_t remote_pid)
{
	relay->remote_pid = remote_pid;
	report_start(relay->progress, relay->node, remote_pid);
	if (!relay->streams.is_open)
		streams_open(&relay->streams, relay->stdio, relay->terminal, relay->options);
}

/* Tries to take the resource lock of a command that will run locally, and tells the agent the result. */
static void handle_lock(struct relay *relay, const struct frame *frame)
{
	char lock[MESSAGE_BYTES_MAX + 1];
	snprintf(lock, sizeof lock, "%.*s", (int)frame->length, (const char *)frame->payload);
	link_send_byte(&relay->link, CLIENT_JOB, FRAME_LOCK_RESULT, acquire_resource_lock(lock));
}

/*
 * Handles a frame that does not carry the command's outcome. Returns false if the agent has exceeded its flow
 * control window.
 */
static bool handle_frame(struct relay *relay, const struct frame *frame)
{
	switch (frame->type) {
	case FRAME_NOTICE:
	case FRAME_ERROR:
		if (frame->type == FRAME_ERROR || !relay->options->is_quiet)
			print_notice(relay, (const char *)frame->payload, frame->length);
		return true;
	case FRAME_DELAYED_NOTICE:
		schedule_notice(relay, frame);
		return true;
	case FRAME_VARIABLE:
		set_variable(frame);
		return true;
	case FRAME_PLACED:
		out_of_memory_status = EXIT_LOST;
		relay->has_exited = false;
		relay->notice_deadline_ms = 0;
		relay->start_deadline_ms = now_ms() + START_TIMEOUT_MS;
		watch_group_signals(relay);
		/* A retry ends the outage of the previous attempt. */
		terminal_set_disconnected(relay->terminal, false);
		record_node(relay, frame);
		return true;
	case FRAME_LOCK:
		handle_lock(relay, frame);
		return true;
	case FRAME_RUN_LOCAL:
		relay->is_placed_locally = true;
		record_node(relay, frame);
		return true;
	case FRAME_STARTED:
		start_streams(relay, decode_started_frame(frame->payload).pid);
		return true;
	case FRAME_NEEDS_LOCAL:
		relay->progress->outcome.needs_local_node = true;
		return true;
	case FRAME_LOCAL_REASON:
		snprintf(relay->progress->local_reason, sizeof relay->progress->local_reason, "%.*s",
		         (int)frame->length, (const char *)frame->payload);
		return true;
	case FRAME_SUMMARY:
		snprintf(relay->summary, sizeof relay->summary, "%.*s", (int)frame->length,
		         (const char *)frame->payload);
		return true;
	case FRAME_USAGE:
		report_usage(relay->progress, decode_usage_frame(frame->payload).cpu_ms,
		             decode_usage_frame(frame->payload).peak_memory_bytes);
		return true;
	case FRAME_CHANGED:
		buffer_append(&relay->changes, frame->payload, frame->length);
		return true;
	case FRAME_INPUT_OFFSET:
		relay->input_result = (struct input_result){
			frame->payload[0], (off_t)decode_input_offset_frame(frame->payload).offset};
		return true;
	case FRAME_PONG:
		relay->pong_deadline_ms = 0;
		return true;
	case FRAME_CONNECTION:
		report_connection(relay->progress, frame->payload[0] != 0);
		handle_connection(relay, frame->payload[0] != 0);
		return true;
	case FRAME_STOPPED:
		if (relay->streams.is_open)
			handle_stopped(relay, frame->payload[0]);
		return true;
	default:
		return streams_handle_frame(&relay->streams, frame, &relay->link);
	}
}

static void report_peer_is_not_agent(const struct relay *relay, struct outcome *outcome)
{
	outcome_not_started(outcome, "expected a dsh agent at %s, but another program responded",
	                    relay->connector->socket_path);
}

static void handle_hello(struct relay *relay, const struct frame *frame, struct outcome *outcome)
{
	bool is_agent =
		frame->type == FRAME_HELLO && decode_hello_frame(frame->payload).version == PROTOCOL_VERSION;
	relay->has_hello = true;
	relay->is_finished = !is_agent;
	agent_release_startup_lock(relay->connector);
	if (!is_agent)
		report_peer_is_not_agent(relay, outcome);
}

void handle_frames(struct relay *relay, struct outcome *outcome)
{
	struct frame frame;
	enum frame_read_result state = FRAME_PARTIAL;
	while (!relay->is_finished && !relay->is_placed_locally &&
	       (state = link_peek_frame(&relay->link, &frame)) == FRAME_COMPLETE) {
		if (!relay->has_hello) {
			handle_hello(relay, &frame, outcome);
		} else if (decode_outcome(&frame, outcome)) {
			relay->is_finished = true;
		} else if (frame.type == FRAME_EXIT_PENDING) {
			if (!handle_exit_pending(relay, &frame, outcome))
				handle_agent_loss(relay, outcome, "malformed exit-pending frame");
		} else if (!handle_frame(relay, &frame))
			handle_agent_loss(relay, outcome, "flow control window exceeded");
		link_consume_frame(&relay->link, &frame);
	}
	if (relay->is_finished || state != FRAME_INVALID)
		return;
	handle_agent_loss(relay, outcome, frame.error);
	if (!relay->has_hello)
		report_peer_is_not_agent(relay, outcome);
}
