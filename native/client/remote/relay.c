/* The client's event loop. */
#include "relay.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "clock.h"
#include "diagnostic.h"
#include "frame-handlers.h"
#include "process/group-signals.h"
#include "signal-handlers.h"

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

/* Closes the listeners that the agent has shut down. They are the first entries of the watch list. */
static void close_stopped_listeners(struct relay *relay)
{
	struct watch_list *listeners = &relay->listeners;
	for (size_t i = listeners->count; i-- > 0;) {
		if (!watch_is_ready(&relay->watch_list, (int)i))
			continue;
		close(listeners->entries[i].fd);
		listeners->entries[i] = listeners->entries[--listeners->count];
	}
}

static enum link_state poll_once(struct relay *relay, struct outcome *outcome)
{
	struct link *link = &relay->link;
	struct watch_list *list = &relay->watch_list;
	enum link_state state = link_flush(link);
	if (state != LINK_OPEN)
		return state;
	list->count = 0;
	for (size_t i = 0; i < relay->listeners.count; i += 1)
		watch_add(list, relay->listeners.entries[i].fd, 0);
	short write_events = buffer_length(&link->queued) > 0 ? POLLOUT : 0;
	int agent_index = watch_add(list, link->input, (short)(POLLIN | write_events));
	int hold_ms = relay->streams.is_open ? 0 : ms_until(relay->start_deadline_ms);
	int signals_index = watch_add(list, relay->signals->descriptor, hold_ms > 0 ? 0 : POLLIN);
	int wait_ms = streams_watch(&relay->streams, list, link);
	if (hold_ms > 0)
		wait_ms = min_timeout_ms(wait_ms, hold_ms);
	if (!relay->has_hello)
		wait_ms = ms_until(relay->connector->notice_ms);
	if (relay->pong_deadline_ms != 0)
		wait_ms = min_timeout_ms(wait_ms, ms_until(relay->pong_deadline_ms));
	if (relay->notice_deadline_ms != 0)
		wait_ms = min_timeout_ms(wait_ms, ms_until(relay->notice_deadline_ms));
	if (poll(list->entries, list->count, wait_ms) < 0)
		return errno == EINTR ? LINK_OPEN : LINK_CLOSED;
	close_stopped_listeners(relay);
	bool has_frames = list->entries[agent_index].revents & ~POLLOUT;
	/* Before STARTED, frames go first, because they decide whether a signal is forwarded or kills dsh. */
	if (watch_is_ready(list, signals_index) && (relay->streams.is_open || !has_frames))
		handle_signals(relay, outcome);
	streams_handle_events(&relay->streams, list, link);
	if (has_frames) {
		int listener;
		state = link_receive(link, &listener);
		if (listener >= 0)
			watch_add(&relay->listeners, listener, 0);
		handle_frames(relay, outcome);
	} else
		check_pong_timeout(relay, outcome);
	print_due_notice(relay);
	if (!relay->has_hello)
		agent_report_delay(relay->connector);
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

/* Prints the last line of -v. Unless `may_block` is true, a reader that has stopped does not get it. */
static void print_summary(const struct relay *relay, bool may_block)
{
	struct pollfd output = {.fd = STDERR_FILENO, .events = POLLOUT};
	if (relay->summary[0] != '\0' && (may_block || poll(&output, 1, 0) > 0))
		print_diagnostic("%s", relay->summary);
}

enum relay_result relay_command(struct relay *relay, struct outcome *outcome)
{
	enum link_state state = LINK_OPEN;
	while (state == LINK_OPEN && !relay->is_finished && !relay->is_placed_locally)
		state = poll_once(relay, outcome);
	stop_signal_witness();
	if (relay->is_placed_locally)
		return RELAY_RUN_LOCAL;
	if (!relay->is_finished && !relay->has_hello)
		return RELAY_NO_HELLO;
	if (!relay->is_finished)
		handle_agent_loss(relay, outcome, "closed by the peer");
	/*
	 * Recipe commands do not fall back to the local node, because hundreds of them may have been pending,
	 * and all would start at once. Neither does a command with a mistake in its options.
	 */
	if (relay->options->allows_local_fallback && !relay->options->is_recipe && relay->node[0] == '\0' &&
	    relay->remote_pid == 0 && outcome->kind == OUTCOME_NOT_STARTED &&
	    outcome->value != FAILURE_BAD_REQUEST)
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
	print_summary(relay, waits_forever);
	/*
	 * dsh failed to read the command's input or to write its output, for example because the disk was full.
	 */
	if (relay->streams.has_io_error || descriptor_relay_has_failed(&relay->streams.inherited))
		outcome_override_success(outcome, 1);
	return RELAY_FINISHED;
}
