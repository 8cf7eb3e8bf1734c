/* The client's event loop, and its handlers for signals and for frames from the agent. */
#include "relay.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "clock.h"
#include "detach/detach.h"
#include "diagnostic.h"
#include "link.h"
#include "memory.h"
#include "resource-locks.h"

enum {
	/* Longer than an agent on a busy node takes to respond, but shorter than a user would wait. */
	PONG_TIMEOUT_MS = 10000,
	/* The agent reports an outage within this time. */
	OUTAGE_DETECTION_MS = 6000,
};

/*
 * Finishes the relay after the connection to the agent is lost. The outcome is OUTCOME_LOST or
 * OUTCOME_NOT_STARTED.
 */
static void handle_agent_loss(struct relay *relay, struct outcome *outcome, const char *reason)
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

static void copy_message(struct outcome *outcome, const uint8_t *text, size_t length)
{
	memcpy(outcome->message, text, length);
	outcome->message[length] = '\0';
}

/*
 * Stores an exit status, a failure or CPU usage in `outcome`. Returns true if the frame is the job's final
 * frame, the one that reports how the command finished.
 */
static bool decode_outcome(const struct frame *frame, struct outcome *outcome)
{
	switch (frame->type) {
	case FRAME_EXITED:
		outcome->kind = OUTCOME_EXITED;
		outcome->value = frame->payload[0];
		return true;
	case FRAME_SIGNALED:
		outcome->kind = OUTCOME_SIGNALED;
		outcome->value = frame->payload[0];
		return true;
	case FRAME_TIMED_OUT:
		outcome->kind = OUTCOME_TIMED_OUT;
		return true;
	case FRAME_LOST:
		outcome->kind = OUTCOME_LOST;
		copy_message(outcome, frame->payload + 4, frame->length - 4);
		return true;
	case FRAME_FAILED:
		outcome->kind = OUTCOME_NOT_STARTED;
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

/*
 * Returns whether the command was killed by a forwarded signal or by its timeout. In that case dsh exits
 * without waiting for the remaining output to be read, just as a killed local command would. A command that
 * exits by itself after a signal may still have output that matters.
 */
static bool was_killed_on_request(const struct relay *relay, const struct outcome *outcome)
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
	*outcome = pending_outcome;
	relay->is_finished = true;
	return true;
}

static void print_notice(const struct relay *relay, const struct frame *frame)
{
	size_t length = frame->length;
	while (length > 0 && strchr(" \n\r\t", frame->payload[length - 1]) != NULL)
		length -= 1;
	if (frame->type != FRAME_ERROR && relay->options->is_quiet)
		return;
	/* An interactive program leaves the cursor anywhere, and may have turned off newline translation. */
	bool is_interactive = terminal_has_command_modes(relay->terminal) && isatty(STDERR_FILENO);
	if (is_interactive)
		fputs("\r\n", stderr);
	print_diagnostic("%.*s%s", (int)length, (const char *)frame->payload, is_interactive ? "\r" : "");
}

static void record_node(struct relay *relay, const struct frame *frame)
{
	memcpy(relay->node, frame->payload, frame->length);
	relay->node[frame->length] = '\0';
	if (relay->options->verbosity > 0)
		print_diagnostic("%s", relay->node);
}

static void start_streams(struct relay *relay, uint32_t remote_pid)
{
	relay->remote_pid = remote_pid;
	detach_notify_started(relay->node);
	if (!relay->streams.is_open)
		streams_open(&relay->streams, relay->stdio, relay->terminal);
}

/* Resumes the command after dsh itself was stopped and continued. */
static void continue_command(struct relay *relay)
{
	if (relay->stop == STOP_REQUESTED)
		relay->stop = STOP_CANCELED;
	streams_send_window_size(&relay->streams, &relay->link);
	link_send_byte(&relay->link, CLIENT_JOB, FRAME_SIGNAL, SIGCONT);
}

static void handle_stopped(struct relay *relay, int number)
{
	enum stop_state stop = relay->stop;
	relay->stop = STOP_NONE;
	/*
	 * If the command stopped itself, as an editor does, stop dsh's whole process group, because that is
	 * what the command would have done if it ran locally.
	 */
	if (stop != STOP_CANCELED)
		stop_by_signal(number, stop == STOP_NONE);
	continue_command(relay);
}

/* Completes a ^Z during an outage, without waiting for the command to stop. */
static void stop_while_disconnected(struct relay *relay)
{
	/* The command stops if the connection returns in the meantime. */
	link_flush(&relay->link);
	terminal_suspend(relay->terminal);
	continue_command(relay);
}

static void handle_connection(struct relay *relay, bool is_connected)
{
	terminal_set_disconnected(relay->terminal, !is_connected);
	/* An older request did reach the command, which ignored it. */
	if (!is_connected && relay->stop == STOP_REQUESTED &&
	    now_ms() - relay->stop_request_ms < OUTAGE_DETECTION_MS)
		stop_while_disconnected(relay);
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
	struct streams *streams = &relay->streams;
	switch (frame->type) {
	case FRAME_NOTICE:
	case FRAME_ERROR:
		print_notice(relay, frame);
		return true;
	case FRAME_PLACED:
		out_of_memory_status = EXIT_LOST;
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
		detach_notify_started(relay->node);
		return true;
	case FRAME_ACCEPTED:
		detach_notify_accepted(frame->payload, frame->length);
		return true;
	case FRAME_STARTED:
		start_streams(relay, read_u32(frame->payload));
		return true;
	case FRAME_DATA:
		return streams_handle_data(streams, &relay->link, frame->payload[0], frame->payload + 1,
		                           frame->length - 1);
	case FRAME_CREDIT:
		streams_handle_credit(streams, frame->payload[0], read_u32(frame->payload + 1));
		return true;
	case FRAME_BROKEN:
		streams_handle_broken(streams, frame->payload[0]);
		return true;
	case FRAME_KEYS:
		keyboard_handle_input_wanted(&streams->keyboard);
		return true;
	case FRAME_MODES:
		streams_handle_modes(streams, frame->payload);
		return true;
	case FRAME_CHANGED:
		buffer_append(&relay->changes, frame->payload, frame->length);
		return true;
	case FRAME_INPUT_OFFSET:
		relay->input_result =
			(struct input_result){frame->payload[0], (off_t)read_u64(frame->payload + 1)};
		return true;
	case FRAME_PONG:
		relay->pong_deadline_ms = 0;
		return true;
	case FRAME_CONNECTION:
		handle_connection(relay, frame->payload[0] != 0);
		return true;
	case FRAME_STOPPED:
		if (streams->is_open)
			handle_stopped(relay, frame->payload[0]);
		return true;
	default:
		/*
		 * EOF on an output needs no action, because the local outputs close when this process exits.
		 */
		return true;
	}
}

static void report_peer_is_not_agent(const struct relay *relay, struct outcome *outcome)
{
	outcome_not_started(outcome, "expected a dsh agent at %s, but another program responded",
	                    relay->connector->socket_path);
}

static void handle_hello(struct relay *relay, const struct frame *frame, struct outcome *outcome)
{
	bool is_agent = frame->type == FRAME_HELLO && read_u32(frame->payload) == PROTOCOL_VERSION;
	relay->has_hello = true;
	relay->is_finished = !is_agent;
	agent_release_startup_lock(relay->connector);
	if (!is_agent)
		report_peer_is_not_agent(relay, outcome);
}

/* Handles the received frames, up to the job's final frame. */
static void handle_frames(struct relay *relay, struct outcome *outcome)
{
	struct frame frame;
	char reason[FRAME_REASON_BYTES];
	enum frame_read_result state = FRAME_PARTIAL;
	while (!relay->is_finished && !relay->is_placed_locally &&
	       (state = link_peek_frame(&relay->link, &frame, reason)) == FRAME_COMPLETE) {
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
	handle_agent_loss(relay, outcome, reason);
	if (!relay->has_hello)
		report_peer_is_not_agent(relay, outcome);
}

/*
 * Sends a PING after a request to terminate, and sets a deadline for the response. Without this check, dsh
 * would keep queuing signals for a stopped agent, and ^C would have no effect. Other signals can wait.
 */
static void send_ping(struct relay *relay)
{
	if (relay->pong_deadline_ms != 0)
		return;
	link_send(&relay->link, CLIENT_JOB, FRAME_PING, NULL, 0);
	relay->pong_deadline_ms = now_ms() + PONG_TIMEOUT_MS;
}

/*
 * Forwards a signal to the command. If the command has already exited and only its output remains, finishes the
 * relay as if the signal had killed the command.
 */
static void forward_signal(struct relay *relay, int number, struct outcome *outcome)
{
	relay->sent_signals |= UINT64_C(1) << (number - 1);
	if (relay->has_exited) {
		*outcome = (struct outcome){.kind = OUTCOME_SIGNALED, .value = number};
		relay->is_finished = true;
		return;
	}
	link_send_byte(&relay->link, CLIENT_JOB, FRAME_SIGNAL, (uint8_t)number);
	if (number == SIGINT || number == SIGQUIT || number == SIGTERM || number == SIGHUP)
		send_ping(relay);
	if (number != SIGTSTP)
		return;
	relay->stop = STOP_REQUESTED;
	relay->stop_request_ms = now_ms();
	if (relay->terminal->is_disconnected)
		stop_while_disconnected(relay);
}

static void handle_signal(struct relay *relay, int number, struct outcome *outcome)
{
	bool is_running = relay->streams.is_open && !relay->has_exited;
	if (number == SIGWINCH)
		streams_send_window_size(&relay->streams, &relay->link);
	else if (number == SIGCONT && relay->streams.is_open)
		continue_command(relay);
	else if (number == SIGTSTP && !is_running)
		stop_by_signal(SIGTSTP, false);
	else if (relay->streams.is_open)
		forward_signal(relay, number, outcome);
	else if (number != SIGCONT)
		/*
		 * The command has not started, so the signal acts on dsh itself. The agent sees the socket
		 * close and cancels the command.
		 */
		die_by_signal(number);
}

static void handle_signals(struct relay *relay, struct outcome *outcome)
{
	int number;
	while (!relay->is_finished && (number = signals_next(relay->signals)) != 0)
		handle_signal(relay, number, outcome);
}

static void check_hello_timeout(struct relay *relay, struct outcome *outcome)
{
	if (relay->has_hello || now_ms() < relay->connector->deadline_ms)
		return;
	outcome_agent_timed_out(relay->connector, outcome);
	relay->is_finished = true;
}

/*
 * Treats the agent as lost if its PONG is overdue. Call it only when the socket has nothing to read, because
 * unread data may contain the PONG: it may be queued behind output, or may have arrived while dsh was stopped.
 */
static void check_pong_timeout(struct relay *relay, struct outcome *outcome)
{
	if (relay->is_finished || relay->pong_deadline_ms == 0 || now_ms() < relay->pong_deadline_ms)
		return;
	relay->is_agent_unresponsive = true;
	handle_agent_loss(relay, outcome, "no response");
}

static enum link_state poll_once(struct relay *relay, struct outcome *outcome)
{
	struct link *link = &relay->link;
	struct watch_list *list = &relay->watch_list;
	enum link_state state = link_flush(link);
	if (state != LINK_OPEN)
		return state;
	list->count = 0;
	short write_events = buffer_length(&link->queued) > 0 ? POLLOUT : 0;
	int agent_index = watch_add(list, link->input, (short)(POLLIN | write_events));
	int signals_index = watch_add(list, relay->signals->descriptor, POLLIN);
	int wait_ms = streams_watch(&relay->streams, list, link);
	if (!relay->has_hello)
		wait_ms = ms_until(relay->connector->deadline_ms);
	if (relay->pong_deadline_ms != 0)
		wait_ms = min_timeout_ms(wait_ms, ms_until(relay->pong_deadline_ms));
	if (poll(list->entries, list->count, wait_ms) < 0)
		return errno == EINTR ? LINK_OPEN : LINK_CLOSED;
	if (watch_is_ready(list, signals_index))
		handle_signals(relay, outcome);
	streams_handle_events(&relay->streams, list, link);
	if (list->entries[agent_index].revents & ~POLLOUT) {
		state = link_receive(link);
		handle_frames(relay, outcome);
	} else
		check_pong_timeout(relay, outcome);
	check_hello_timeout(relay, outcome);
	return state;
}

enum relay_result fall_back_to_local(const struct options *options, const struct outcome *outcome)
{
	if (!options->is_quiet)
		print_diagnostic("%s; running locally", outcome->message);
	return RELAY_RUN_LOCAL;
}

static void finish_input(struct relay *relay)
{
	streams_close_input(&relay->streams);
	const char *warning = input_file_finish(&relay->stdio->input_file, &relay->input_result);
	if (warning != NULL && !relay->options->is_quiet)
		print_diagnostic("standard input: %s; see dsh(1)", warning);
}

enum relay_result relay_command(struct relay *relay, struct outcome *outcome)
{
	enum link_state state = LINK_OPEN;
	while (state == LINK_OPEN && !relay->is_finished && !relay->is_placed_locally)
		state = poll_once(relay, outcome);
	if (relay->is_placed_locally)
		return RELAY_RUN_LOCAL;
	if (!relay->is_finished && !relay->has_hello)
		return RELAY_NO_HELLO;
	if (!relay->is_finished)
		handle_agent_loss(relay, outcome, "closed by the peer");
	/*
	 * Recipe commands do not fall back to the local node, because hundreds of them may have been pending,
	 * and all would start at once.
	 */
	if (relay->options->allows_local_fallback && !relay->options->is_recipe && relay->node[0] == '\0' &&
	    relay->remote_pid == 0 && outcome->kind == OUTCOME_NOT_STARTED)
		return fall_back_to_local(relay->options, outcome);
	finish_input(relay);
	if (outcome->kind == OUTCOME_LOST || relay->terminal->is_disconnected)
		terminal_discard_input(relay->terminal);
	/*
	 * After a normal exit, keep the terminal modes that a command such as stty has set, as a local command
	 * would.
	 */
	if (outcome->kind != OUTCOME_EXITED)
		terminal_restore(relay->terminal);
	signal(SIGPIPE, SIG_IGN);
	signals_unblock(relay->signals);
	bool waits_forever = !relay->is_agent_unresponsive && !was_killed_on_request(relay, outcome);
	streams_flush(&relay->streams, &relay->link, waits_forever);
	/*
	 * dsh failed to read the command's input or to write its output, for example because the disk was full.
	 */
	if (relay->streams.has_io_error)
		outcome_override_success(outcome, 1);
	return RELAY_FINISHED;
}
