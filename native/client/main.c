/* The dsh client: runs a command on the best node of the cluster as if it ran locally. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "agent/connect.h"
#include "batch/batch-runner.h"
#include "build/recipe-client.h"
#include "build/run-build.h"
#include "coherence/coherence.h"
#include "descriptors.h"
#include "detach/job-supervisor.h"
#include "detach/service-connection.h"
#include "detach/submit.h"
#include "installation.h"
#include "local/run-local.h"
#include "local/terminator.h"
#include "options/hints.h"
#include "options/options.h"
#include "process/outcome.h"
#include "remote/local-runner.h"
#include "remote/relay.h"
#include "request/request.h"
#include "streams/peek.h"

/*
 * Decides, based on errno, what to do if no agent can be reached or started. If a sandbox denies access to the
 * agent's socket or files, the command runs locally unless an option requires the cluster. With
 * --fallback=local, it runs locally after any error. Returns RELAY_NO_HELLO if dsh must fail instead.
 */
static enum relay_result handle_missing_agent(const struct options *options, struct outcome *outcome)
{
	bool is_forbidden = errno == EPERM || errno == EACCES || errno == EROFS;
	if (!options->allows_local_fallback && (!is_forbidden || options->needs_cluster)) {
		size_t length = strlen(outcome->message);
		if (is_forbidden)
			snprintf(outcome->message + length, sizeof outcome->message - length,
			         "; in a sandbox, allow Unix sockets");
		return RELAY_NO_HELLO;
	}
	return fall_back_to_local(options, outcome);
}

/* Submits the command to the agent. Returns when the command has finished or must run locally. */
static enum relay_result run_via_agent(struct relay *relay, const struct request *request,
                                       struct outcome *outcome)
{
	static struct agent_connector connector;
	bool has_socket_path = agent_connector_init(&connector, request->options->is_quiet, outcome);
	enum relay_result result = RELAY_NO_HELLO;
	while (result == RELAY_NO_HELLO) {
		int socket = has_socket_path ? agent_connect(&connector, outcome) : -1;
		relay->link = (struct link){.input = socket, .output = socket};
		relay->connector = &connector;
		if (socket < 0) {
			result = handle_missing_agent(request->options, outcome);
			break;
		}
		link_send_hello(&relay->link);
		link_send(&relay->link, CLIENT_JOB, FRAME_REQUEST, buffer_front(&request->payload),
		          buffer_length(&request->payload));
		result = relay_command(relay, outcome);
		if (result == RELAY_NO_HELLO) {
			close(socket);
			agent_back_off(&connector);
		}
	}
	agent_release_startup_lock(&connector);
	return result;
}

static void run(const struct options *options, struct progress *progress)
{
	struct outcome *outcome = &progress->outcome;
	static struct request request;
	static struct relay relay;
	static struct stdio_setup stdio;
	static struct terminal terminal;
	static struct signals signals;
	stdio_inspect(&stdio, options);
	/* Ensure that no file opened later gets descriptor 0, 1 or 2. */
	if (!open_missing_standard_descriptors()) {
		outcome_not_started(outcome, "cannot open /dev/null: %s", strerror(errno));
		return;
	}
	terminal_init(&terminal, &stdio, options->terminal);
	request = (struct request){
		.options = options,
		.stdio = &stdio,
		.terminal = &terminal,
		.outcome = outcome,
	};
	if (!options->should_measure_locally && !build_request(&request))
		return;
	/* Up to this point, a signal terminates or stops dsh itself. */
	if (!signals_block(&signals)) {
		outcome_not_started(outcome, "cannot wait for signals: %s", strerror(errno));
		return;
	}
	relay = (struct relay){
		.link = {.input = -1, .output = -1},
		.options = options,
		.stdio = &stdio,
		.terminal = &terminal,
		.signals = &signals,
		.progress = progress,
	};
	enum relay_result result =
		options->should_measure_locally ? RELAY_RUN_LOCAL : run_via_agent(&relay, &request, outcome);
	if (result == RELAY_RUN_LOCAL) {
		report_start(progress, relay.node, 0);
		if (needs_local_runner(options, &stdio))
			run_in_local_runner(&relay, &request, &stdio);
		else
			run_local(&relay, outcome);
		finish_local_command(&relay, outcome);
	}
	if (result != RELAY_FINISHED)
		return;
	/* Close the agent's socket, so that a descriptor is free for the coherence barrier. */
	close(relay.link.input);
	if (relay.remote_pid != 0 && request.needs_barrier_after_command)
		wait_for_coherence(options, relay.node, &relay.changes, outcome);
}

static _Noreturn void run_and_exit(const struct options *options, struct progress *progress)
{
	lock_installation();
	run(options, progress);
	if (options->is_recipe)
		finish_recipe(options, progress);
	add_not_found_hint(options->command, &progress->outcome);
	report_and_exit(progress);
}

/* Returns the API's descriptor for the outcome, or 0. Hides it from the command, and so from a nested dsh. */
static int take_outcome_channel(void)
{
	const char *number = getenv(OUTCOME_VARIABLE);
	int channel = number != NULL ? atoi(number) : 0;
	unsetenv(OUTCOME_VARIABLE);
	if (channel <= STDERR_FILENO || fcntl(channel, F_SETFD, FD_CLOEXEC) < 0)
		return 0;
	/* The command is canceled when the API's process exits, which it may have done already. */
	prctl(PR_SET_PDEATHSIG, CANCEL_SIGNAL);
	if (poll(&(struct pollfd){.fd = channel}, 1, 0) > 0)
		_exit(EXIT_NOT_STARTED);
	return channel;
}

int main(int argc, char *argv[])
{
	static struct progress progress;
	run_build_if_requested(argv);
	if (argc == 3 && strcmp(argv[1], "--dsh-batch") == 0)
		run_batch_job(argv[2]);
	if (strcmp(argv[0], RECIPE_CLIENT_NAME) == 0)
		run_and_exit(prepare_recipe(argv + 1, &progress), &progress);
	if (strcmp(argv[0], INPUT_PROBE_NAME) == 0)
		return (int)probe_input();
	if (argc == 4 && strcmp(argv[0], TERMINATOR_NAME) == 0) {
		terminate_unsupervised(argv + 1);
		return 0;
	}
	if (strcmp(argv[0], SERVICE_STARTER_NAME) == 0) {
		open_job_directory(PRIVATE_CREATE);
		start_job_service(&progress.outcome);
		outcome_exit(&progress.outcome);
	}
	if (argc == 2 && strcmp(argv[0], JOB_SUPERVISOR_NAME) == 0) {
		struct progress *shared;
		const struct options *options = supervise_job(argv[1], &shared);
		run_and_exit(options, shared);
	}
	progress.outcome_channel = take_outcome_channel();
	const struct options *options = read_options(argc, argv);
	if (options->is_detached)
		submit_job(options, argv);
	run_and_exit(options, &progress);
}
