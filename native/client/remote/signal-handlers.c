/* The client's handlers for signals, including job control. */
#include "signal-handlers.h"

#include "clock.h"
#include "process/group-signals.h"

enum {
	/*
	 * How long to wait for PONG: longer than an agent on a busy node takes to respond, but shorter than a
	 * user would wait.
	 */
	PONG_TIMEOUT_MS = 10000,
	/* The time within which the agent reports an outage. */
	OUTAGE_DETECTION_MS = 6000,
};

void watch_group_signals(const struct relay *relay)
{
	/* A detached job's client is alone in its group, and a build cannot afford a process for each recipe. */
	if (!relay->options->is_detached && !relay->options->is_recipe)
		start_signal_witness(NULL);
}

/* Returns whether a signal is for the command's whole process group, as those of the terminal are. */
static bool is_for_group(const struct relay *relay, int number)
{
	/* The workers of a stopped command must not keep running. */
	if (number == SIGTSTP || number == SIGCONT)
		return true;
	if (number == CANCEL_SIGNAL || relay->options->is_detached)
		return false;
	return was_sent_to_group(number) || !has_signal_witness();
}

static void send_signal(struct relay *relay, int number)
{
	uint8_t payload[SIGNAL_FRAME_BYTES];
	encode_signal_frame(payload, (struct signal_frame){(uint8_t)number, is_for_group(relay, number)});
	link_send(&relay->link, CLIENT_JOB, FRAME_SIGNAL, payload, sizeof payload);
}

/* Resumes the command after dsh itself was stopped and continued. */
static void continue_command(struct relay *relay)
{
	if (relay->stop == STOP_REQUESTED)
		relay->stop = STOP_CANCELED;
	streams_send_window_size(&relay->streams, &relay->link);
	send_signal(relay, SIGCONT);
}

void handle_stopped(struct relay *relay, int number)
{
	enum stop_state stop = relay->stop;
	relay->stop = STOP_NONE;
	/* A file operation on the node may be waiting for the credit for the last output. */
	link_flush(&relay->link);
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

void handle_connection(struct relay *relay, bool is_connected)
{
	terminal_set_disconnected(relay->terminal, !is_connected);
	/* An older request did reach the command, which ignored it. */
	if (!is_connected && relay->stop == STOP_REQUESTED &&
	    now_ms() - relay->stop_request_ms < OUTAGE_DETECTION_MS)
		stop_while_disconnected(relay);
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
static void forward_signal(struct relay *relay, int received, struct outcome *outcome)
{
	int number = received == CANCEL_SIGNAL ? SIGTERM : received;
	relay->progress->has_received_sigterm |= number == SIGTERM;
	relay->sent_signals |= UINT64_C(1) << (number - 1);
	if (relay->has_exited) {
		outcome->kind = OUTCOME_SIGNALED;
		outcome->value = number;
		relay->is_finished = true;
		return;
	}
	send_signal(relay, received);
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
		die_by_signal(number == CANCEL_SIGNAL ? SIGTERM : number);
}

void handle_signals(struct relay *relay, struct outcome *outcome)
{
	int number;
	while (!relay->is_finished && (number = signals_next(relay->signals)) != 0)
		handle_signal(relay, number, outcome);
}
