#include "relay.h"

#include <errno.h>
#include <poll.h>

#include "clock.h"
#include "diagnostic.h"
#include "link.h"

enum {
	/* Longer than an agent on a busy machine takes to answer, but shorter than a user's patience. */
	ANSWER_DEADLINE_MS = 10000,
};

/*
 * A stopped agent would accept signals for the command forever, and ^C would have no effect. So ask
 * for an answer to each.
 */
static void ask_for_answer(struct relay *relay)
{
	if (relay->answer_deadline_ms != 0)
		return;
	link_send(&relay->link, CLIENT_JOB, FRAME_PING, NULL, 0);
	relay->answer_deadline_ms = now_ms() + ANSWER_DEADLINE_MS;
}

static void pass_on(struct relay *relay, int number, struct outcome *outcome)
{
	relay->sent_signals |= UINT64_C(1) << (number - 1);
	if (number == SIGTSTP)
		relay->stop = STOP_ASKED;
	if (!relay->is_dead) {
		link_send_byte(&relay->link, CLIENT_JOB, FRAME_SIGNAL, (uint8_t)number);
		ask_for_answer(relay);
		return;
	}
	*outcome = (struct outcome){.verdict = VERDICT_SIGNALLED, .value = number};
	relay->has_ended = true;
}

static void handle_signal(struct relay *relay, int number, struct outcome *outcome)
{
	bool is_command_there = relay->streams.is_open && !relay->is_dead;
	if (number == SIGWINCH)
		streams_resized(&relay->streams, &relay->link);
	else if (number == SIGCONT && relay->streams.is_open)
		continue_command(relay);
	else if (number == SIGTSTP && !is_command_there)
		stop_by_signal(SIGTSTP, false);
	else if (relay->streams.is_open)
		pass_on(relay, number, outcome);
	else if (number != SIGCONT)
		/*
		 * The command has not started, so the signal acts on dsh itself. The agent sees our
		 * socket close and cancels the command.
		 */
		die_by_signal(number);
}

static void handle_signals(struct relay *relay, struct outcome *outcome)
{
	int number;
	while (!relay->has_ended && (number = signals_next(relay->signals)) != 0)
		handle_signal(relay, number, outcome);
}

static void await_greeting(struct relay *relay, struct outcome *outcome)
{
	if (relay->is_greeted || now_ms() < relay->agent->deadline_ms)
		return;
	agent_explain_silence(relay->agent, outcome);
	relay->has_ended = true;
}

/*
 * Call it only if nothing can be read. Otherwise the answer may be waiting behind much output, or
 * may have come while we were stopped.
 */
static void await_answer(struct relay *relay, struct outcome *outcome)
{
	if (relay->has_ended || relay->answer_deadline_ms == 0 || now_ms() < relay->answer_deadline_ms)
		return;
	relay->is_agent_silent = true;
	lose_agent(relay, outcome, "it does not answer");
}

static enum link_state turn(struct relay *relay, struct outcome *outcome)
{
	struct link *link = &relay->link;
	struct watch_list *list = &relay->list;
	enum link_state state = link_flush(link);
	if (state != LINK_OPEN)
		return state;
	list->count = 0;
	short writes = buffer_length(&link->queued) > 0 ? POLLOUT : 0;
	int agent = watch_add(list, link->input, (short)(POLLIN | writes));
	int signals = watch_add(list, relay->signals->descriptor, POLLIN);
	int wait_ms = streams_watch(&relay->streams, list, link);
	if (!relay->is_greeted)
		wait_ms = ms_until(relay->agent->deadline_ms);
	if (relay->answer_deadline_ms != 0)
		wait_ms = shorter_wait_ms(wait_ms, ms_until(relay->answer_deadline_ms));
	if (poll(list->entries, list->count, wait_ms) < 0)
		return errno == EINTR ? LINK_OPEN : LINK_CLOSED;
	if (watch_has(list, signals))
		handle_signals(relay, outcome);
	streams_handle(&relay->streams, list, link);
	if (list->entries[agent].revents & ~POLLOUT) {
		state = link_fill(link);
		handle_frames(relay, outcome);
	} else
		await_answer(relay, outcome);
	await_greeting(relay, outcome);
	return state;
}

enum relay_end fall_back(const struct options *options, const struct outcome *outcome)
{
	if (!options->is_quiet)
		complain("%s; running here", outcome->message);
	return RELAY_RUN_HERE;
}

enum relay_end relay_command(struct relay *relay, struct outcome *outcome)
{
	enum link_state state = LINK_OPEN;
	while (state == LINK_OPEN && !relay->has_ended && !relay->runs_here)
		state = turn(relay, outcome);
	if (relay->runs_here)
		return RELAY_RUN_HERE;
	if (!relay->has_ended && !relay->is_greeted)
		return RELAY_NOT_GREETED;
	if (!relay->has_ended)
		lose_agent(relay, outcome, "closed by the other side");
	/* Not lines of Makefiles, since hundreds of them may have waited. */
	if (relay->options->may_run_here && !relay->options->is_line && relay->node[0] == '\0' &&
	    relay->process == 0 && outcome->verdict == VERDICT_NOT_STARTED)
		return fall_back(relay->options, outcome);
	streams_end(&relay->streams);
	/* Modes that a command leaves when it exits stay, as they would here (stty). */
	if (outcome->verdict != VERDICT_EXITED)
		terminal_restore(relay->terminal);
	signal(SIGPIPE, SIG_IGN);
	signals_release(relay->signals);
	bool is_patient = !relay->is_agent_silent && !was_wanted(relay, outcome);
	streams_flush(&relay->streams, &relay->link, is_patient);
	/* A full disk, or an input that could not be read to its end. */
	if (relay->streams.has_loss)
		outcome_deny_success(outcome, 1);
	return RELAY_ENDED;
}
