/* Relays one command through the agent until it ends, or until it turns out that it is to run here. */
#ifndef DSH_RELAY_H
#define DSH_RELAY_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/connect.h"
#include "link.h"
#include "options/options.h"
#include "outcome.h"
#include "signals.h"
#include "stdio-setup.h"
#include "streams.h"
#include "terminal.h"

enum relay_end {
	RELAY_ENDED,
	/* The command is to be run on this machine. */
	RELAY_RUN_HERE,
	/* The agent ended before it sent HELLO, so it knows nothing of the command. */
	RELAY_NOT_GREETED,
};

/* ^Z stops the others of our job at once, and us when the command has stopped. */
enum stop {
	STOP_NONE,
	/* The command was sent SIGTSTP. */
	STOP_ASKED,
	/* We were continued before the command had stopped. */
	STOP_OUTDATED,
};

struct relay {
	struct link link;
	struct agent *agent;
	const struct options *options;
	const struct standard *standard;
	struct terminal *terminal;
	struct signals *signals;
	struct streams streams;
	struct watch_list list;
	bool is_greeted;
	bool has_ended;
	bool runs_here;
	/* The node that got the command; empty: none so far. */
	char node[MESSAGE_BYTES_MAX + 1];
	uint32_t process;
	enum stop stop;
	/* Signals that went to the command, as bits from signal 1 on. */
	uint64_t sent_signals;
	/* When the agent must have confirmed that it has read a signal; 0: no answer is due. */
	int64_t answer_deadline_ms;
	/* The agent did not confirm in time. */
	bool is_agent_silent;
	/* ENDING has come: the command is dead, but our reader has not yet taken all its output. */
	bool is_dead;
	/* Reports of files that the command has changed (file-report.h). */
	struct buffer changes;
};

/* The request must be queued in `relay->link`. Sets `outcome` if it returns RELAY_ENDED. */
enum relay_end relay_command(struct relay *relay, struct outcome *outcome);
/* Says that the command runs here because of `outcome`, and returns RELAY_RUN_HERE. */
enum relay_end fall_back(const struct options *options, const struct outcome *outcome);

/*
 * After RELAY_RUN_HERE, this process runs the command as its child, or becomes it. As long as the socket to the agent is
 * open, the agent knows that the command runs. If it returns, `outcome` says how the command ended.
 */
void run_here(struct relay *relay, struct outcome *outcome);

/* relay.c waits for events; these functions in incoming.c handle the frames from the agent. */

/* Handles the received frames, up to the command's end. */
void handle_frames(struct relay *relay, struct outcome *outcome);
/* Ends the command as lost, or as not started, because contact with the agent is lost. */
void lose_agent(struct relay *relay, struct outcome *outcome, const char *reason);
/*
 * Whether the command died of a signal that we sent, or of its time limit. Then we do not wait for
 * our reader, just as a killed local command would not. A command that exits by itself after a
 * signal may have something to say.
 */
bool was_wanted(const struct relay *relay, const struct outcome *outcome);
/* Call it after we were stopped and continued. */
void continue_command(struct relay *relay);

#endif
