#include "remote/relay.h"

#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "diagnostic.h"
#include "detach/detach.h"
#include "memory.h"

void lose_agent(struct relay *relay, struct outcome *outcome, const char *reason)
{
	relay->has_ended = true;
	/* The agent sends PLACED before it hands a command over, so without PLACED nothing can have run. */
	if (relay->node[0] == '\0' && relay->process == 0)
		outcome_not_started(outcome, "contact with the agent was lost: %s", reason);
	else if (relay->process == 0)
		outcome_lost(outcome, "%s: contact with the agent was lost: %s; the command may have run",
		             relay->node, reason);
	else
		outcome_lost(outcome,
		             "%s: contact with the agent was lost: %s; "
		             "process %u may still have run",
		             relay->node, reason, relay->process);
}

static void copy_message(struct outcome *outcome, const uint8_t *text, size_t length)
{
	memcpy(outcome->message, text, length);
	outcome->message[length] = '\0';
}

/* True if the frame is the command's end. */
static bool read_end(const struct frame *frame, struct outcome *outcome)
{
	switch (frame->type) {
	case FRAME_EXITED:
		outcome->verdict = VERDICT_EXITED;
		outcome->value = frame->payload[0];
		return true;
	case FRAME_SIGNALLED:
		outcome->verdict = VERDICT_SIGNALLED;
		outcome->value = frame->payload[0];
		return true;
	case FRAME_TIMED_OUT:
		outcome->verdict = VERDICT_TIMED_OUT;
		return true;
	case FRAME_LOST:
		outcome->verdict = VERDICT_LOST;
		copy_message(outcome, frame->payload + 4, frame->length - 4);
		return true;
	case FRAME_FAILED:
		outcome->verdict = VERDICT_NOT_STARTED;
		outcome->value = frame->payload[0];
		copy_message(outcome, frame->payload + 1, frame->length - 1);
		return true;
	case FRAME_USAGE:
		outcome->cpu_ms = read_u32(frame->payload);
		return false;
	default:
		return false;
	}
}

bool was_wanted(const struct relay *relay, const struct outcome *outcome)
{
	if (outcome->verdict == VERDICT_TIMED_OUT)
		return true;
	return outcome->verdict == VERDICT_SIGNALLED && outcome->value >= 1 && outcome->value <= 64 &&
	       (relay->sent_signals >> (outcome->value - 1) & 1) != 0;
}

/* The command is dead, but its end frame waits until our reader has taken the output. */
static bool read_ending(struct relay *relay, const struct frame *frame, struct outcome *outcome)
{
	struct outcome ending = {0};
	struct frame end = {
		.type = frame->payload[0],
		.payload = frame->payload + 1,
		.length = frame->length - 1,
	};
	bool has_value = end.type == FRAME_EXITED || end.type == FRAME_SIGNALLED;
	if (end.length != (has_value ? 1 : 0) || !(has_value || end.type == FRAME_TIMED_OUT))
		return false;
	read_end(&end, &ending);
	relay->is_dead = true;
	if (!was_wanted(relay, &ending))
		return true;
	*outcome = ending;
	relay->has_ended = true;
	return true;
}

static void show_notice(const struct relay *relay, const struct frame *frame)
{
	size_t length = frame->length;
	while (length > 0 && strchr(" \n\r\t", frame->payload[length - 1]) != NULL)
		length -= 1;
	if (!relay->options->is_quiet)
		complain("%.*s", (int)length, (const char *)frame->payload);
}

static void note_node(struct relay *relay, const struct frame *frame)
{
	memcpy(relay->node, frame->payload, frame->length);
	relay->node[frame->length] = '\0';
	if (relay->options->verbosity > 0)
		complain("%s", relay->node);
}

static void start_streams(struct relay *relay, uint32_t process)
{
	relay->process = process;
	detached_started(relay->node);
	if (!relay->streams.is_open)
		streams_open(&relay->streams, relay->standard, relay->terminal);
}

void continue_command(struct relay *relay)
{
	if (relay->stop == STOP_ASKED)
		relay->stop = STOP_OUTDATED;
	streams_resized(&relay->streams, &relay->link);
	link_send_byte(&relay->link, CLIENT_JOB, FRAME_SIGNAL, SIGCONT);
}

static void stop(struct relay *relay, int number)
{
	enum stop stop = relay->stop;
	relay->stop = STOP_NONE;
	/* A command that stops itself, as an editor does, would have stopped the whole job here. */
	if (stop != STOP_OUTDATED)
		stop_by_signal(number, stop == STOP_NONE);
	continue_command(relay);
}

/* Returns false if the agent broke the protocol. */
static bool handle_frame(struct relay *relay, const struct frame *frame)
{
	struct streams *streams = &relay->streams;
	switch (frame->type) {
	case FRAME_NOTICE:
		show_notice(relay, frame);
		return true;
	case FRAME_PLACED:
		out_of_memory_status = EXIT_LOST;
		note_node(relay, frame);
		return true;
	case FRAME_RUN_HERE:
		relay->runs_here = true;
		note_node(relay, frame);
		detached_started(relay->node);
		return true;
	case FRAME_ACCEPTED:
		detached_accepted(frame->payload, frame->length);
		return true;
	case FRAME_STARTED:
		start_streams(relay, read_u32(frame->payload));
		return true;
	case FRAME_DATA:
		return streams_data(streams, &relay->link, frame->payload[0], frame->payload + 1,
		                    frame->length - 1);
	case FRAME_CREDIT:
		streams_credit(streams, frame->payload[0], read_u32(frame->payload + 1));
		return true;
	case FRAME_BROKEN:
		streams_broken(streams, frame->payload[0]);
		return true;
	case FRAME_KEYS:
		keyboard_want(&streams->keyboard);
		return true;
	case FRAME_MODES:
		streams_modes(streams, frame->payload);
		return true;
	case FRAME_CHANGED:
		buffer_append(&relay->changes, frame->payload, frame->length);
		return true;
	case FRAME_PONG:
		relay->answer_deadline_ms = 0;
		return true;
	case FRAME_STOPPED:
		if (streams->is_open)
			stop(relay, frame->payload[0]);
		return true;
	default:
		/* EOF of an output needs no action: our own outputs end with this process. */
		return true;
	}
}

static void refuse_stranger(const struct relay *relay, struct outcome *outcome)
{
	outcome_not_started(outcome, "expected a dsh agent at %s, but another program answers",
	                    relay->agent->path);
}

static void handle_greeting(struct relay *relay, const struct frame *frame, struct outcome *outcome)
{
	bool is_agent = frame->type == FRAME_HELLO && read_u32(frame->payload) == PROTOCOL_VERSION;
	relay->is_greeted = true;
	relay->has_ended = !is_agent;
	agent_settle(relay->agent);
	if (!is_agent)
		refuse_stranger(relay, outcome);
}

void handle_frames(struct relay *relay, struct outcome *outcome)
{
	struct frame frame;
	char reason[FRAME_REASON_BYTES];
	enum frame_state state = FRAME_PARTIAL;
	while (!relay->has_ended && !relay->runs_here &&
	       (state = link_next(&relay->link, &frame, reason)) == FRAME_WHOLE) {
		if (!relay->is_greeted) {
			handle_greeting(relay, &frame, outcome);
		} else if (read_end(&frame, outcome)) {
			relay->has_ended = true;
		} else if (frame.type == FRAME_ENDING) {
			if (!read_ending(relay, &frame, outcome))
				lose_agent(relay, outcome, "malformed ending frame");
		} else if (!handle_frame(relay, &frame))
			lose_agent(relay, outcome, "it sent more than its window");
		link_drop(&relay->link, &frame);
	}
	if (relay->has_ended || state != FRAME_INVALID)
		return;
	lose_agent(relay, outcome, reason);
	if (!relay->is_greeted)
		refuse_stranger(relay, outcome);
}
