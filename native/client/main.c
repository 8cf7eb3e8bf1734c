/*
 * dsh: runs a command on the best machine of the cluster as if it ran here.
 */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/connect.h"
#include "remote/coherence.h"
#include "diagnostic.h"
#include "descriptors.h"
#include "detach/detach.h"
#include "options/hints.h"
#include "host-variables.h"
#include "installation.h"
#include "options/options.h"
#include "outcome.h"
#include "recipe/recipe-shell.h"
#include "remote/relay.h"
#include "request/request.h"

const char program_name[] = "dsh";

/*
 * Call it if there is no agent; errno says why. In a sandbox that forbids what an agent needs, the command
 * runs here, as without a daemon. Options that ask for a cluster prevent that.
 */
static enum relay_end do_without_agent(const struct options *options, struct outcome *outcome)
{
	bool is_forbidden = errno == EPERM || errno == EACCES || errno == EROFS;
	bool needs_cluster = options->requires_cluster || options->waits || options->is_detached ||
	                     options->only.count > 0;
	if (!options->may_run_here && (!is_forbidden || needs_cluster)) {
		size_t length = strlen(outcome->message);
		if (is_forbidden)
			snprintf(outcome->message + length, sizeof outcome->message - length,
			         "; in a sandbox, allow Unix sockets");
		return RELAY_NOT_GREETED;
	}
	return fall_back(options, outcome);
}

/* Returns when the command has ended, or when it must run here. */
static enum relay_end run_by_agent(struct relay *relay, const struct request *request,
                                   struct outcome *outcome)
{
	static struct agent agent;
	bool is_found = agent_find(&agent, outcome);
	enum relay_end end = RELAY_NOT_GREETED;
	while (end == RELAY_NOT_GREETED) {
		int socket = is_found ? agent_connect(&agent, outcome) : -1;
		relay->link = (struct link){.input = socket, .output = socket};
		relay->agent = &agent;
		if (socket < 0) {
			end = do_without_agent(request->options, outcome);
			break;
		}
		buffer_append(&relay->link.queued, buffer_front(&request->frames),
		              buffer_length(&request->frames));
		end = relay_command(relay, outcome);
		if (end == RELAY_NOT_GREETED)
			agent_leave(&agent, socket);
	}
	agent_settle(&agent);
	return end;
}

static void run(const struct options *options, const char *job, struct outcome *outcome)
{
	static struct request request;
	static struct relay relay;
	static struct standard standard;
	static struct terminal terminal;
	static struct signals signals;
	standard_examine(&standard, options);
	/* No file that is opened later may get the number of a closed standard descriptor. */
	if (!fill_standard_descriptors()) {
		outcome_not_started(outcome, "cannot open /dev/null: %s", strerror(errno));
		return;
	}
	terminal_plan(&terminal, &standard, options->terminal);
	request = (struct request){
		.options = options,
		.job = job,
		.standard = &standard,
		.terminal = &terminal,
		.signals = &signals,
		.outcome = outcome,
	};
	if (!options->is_measured && !make_request(&request))
		return;
	/* Until now, a signal has ended or stopped dsh itself. */
	if (!signals_hold(&signals)) {
		outcome_not_started(outcome, "cannot wait for signals: %s", strerror(errno));
		return;
	}
	relay = (struct relay){
		.link = {.input = -1, .output = -1},
		.options = options,
		.standard = &standard,
		.terminal = &terminal,
		.signals = &signals,
	};
	enum relay_end end = options->is_measured ? RELAY_RUN_HERE : run_by_agent(&relay, &request, outcome);
	if (end == RELAY_RUN_HERE)
		run_here(&relay, outcome);
	if (end != RELAY_ENDED)
		return;
	/* The check of the files needs a descriptor, so free one. */
	close(relay.link.input);
	if (relay.process != 0 && request.is_coherent)
		coherence_settle(options, relay.node, &relay.changes, outcome);
}

int main(int count, char *words[])
{
	static struct outcome own;
	struct outcome *outcome = &own;
	const struct options *options =
		is_recipe_shell(words[0]) ? read_line(count, words) : read_options(count, words);
	/* Short recipe commands never get here, so they do not pay for it. */
	hold_installation();
	const char *job = options->is_detached ? detach(options, words, &outcome) : NULL;
	run(options, job, outcome);
	/* What may have run must not look like a refusal. */
	if (outcome->verdict == VERDICT_LOST)
		detached_accepted((const uint8_t *)host_name(), strlen(host_name()));
	if (options->is_line)
		finish_line(outcome);
	hint_at_missing_command(options, outcome);
	outcome_finish(outcome);
}
