/* Sends a request to the job service until it responds, and prints the response. */
#include "submit.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "installation.h"
#include "memory.h"
#include "mount-kind.h"
#include "program.h"
#include "request/caller.h"
#include "request/request.h"
#include "service-connection.h"
#include "streams/peek.h"

enum { CONNECT_ATTEMPTS_MAX = 1000, REQUESTS_MAX = 20, CONNECT_PAUSE_US = 20000 };

_Noreturn static void exit_with_response(const struct options *options, const struct job_response *response)
{
	const char *id = response->id;
	if (id != NULL && (puts(id) < 0 || fflush(stdout) != 0)) {
		print_diagnostic("job %s was submitted, but its ID could not be printed: %s", id,
		                 strerror(errno));
		_exit(1);
	}
	if (id == NULL || !options->is_quiet)
		print_diagnostic("%s", response->message);
	_exit((int)response->status);
}

void warn_of_ignored_input(const struct options *options)
{
	/* The probe's pipe must not take the place of a closed stdout. */
	open_missing_standard_descriptors();
	enum input_state input = probe_input();
	if (input == INPUT_PRESENT || (input == INPUT_POSSIBLE && !options->is_quiet))
		print_diagnostic("a detached job ignores standard input; use --sh 'COMMAND <FILE', "
		                 "or pass -n if it needs none");
}

_Noreturn void submit_job(const struct options *options)
{
	struct outcome outcome = {0};
	struct buffer request = {0};
	struct link service = {0};
	struct job_response response;
	lock_installation();
	if (mount_kind_of_path("/var/tmp") == MOUNT_FORWARDED)
		usage_error(
			"--detach: the filesystem is forwarded from another node; start the job on that node");
	if (caller_directory(&outcome) == NULL)
		outcome_exit(&outcome);
	open_missing_standard_descriptors();
	build_submission(&request, options);
	open_job_directory(PRIVATE_CREATE);
	signal(SIGPIPE, SIG_IGN);
	for (int attempt = 0, requests = 0; attempt < CONNECT_ATTEMPTS_MAX && requests < REQUESTS_MAX;
	     attempt += 1) {
		if (!connect_to_job_service(&service)) {
			usleep(attempt == 0 ? 0 : CONNECT_PAUSE_US);
			if (!start_job_service(&outcome))
				outcome_exit(&outcome);
			continue;
		}
		send_to_job_service(&service, FRAME_REQUEST, &request);
		requests += 1;
		if (read_response(&service, &response))
			exit_with_response(options, &response);
		disconnect_from_job_service(&service);
	}
	outcome_lost(&outcome, "the job service does not respond; check dshctl jobs before you submit again");
	outcome_exit(&outcome);
}

const struct options *build_remote_detach_options(const struct options *original, char *argv[])
{
	static struct options options;
	options = (struct options){
		.command = prepend_arguments((char *[]){INSTALLED_CLIENT}, 1, argv + 1),
		.hands_over_detached_job = true,
		.is_quiet = original->is_quiet,
		.has_null_stdin = true,
		.terminal = TERMINAL_NEVER,
		.needs_cluster = true,
		.grace_ms = original->grace_ms,
		.coherence = original->coherence,
		.coherence_timeout_ms = original->coherence_timeout_ms,
		.connection_fields = original->connection_fields,
	};
	put_request_only(&options.fields, check_nodes("--detach", original->detach_node));
	/* Tell the job service on NODE how the user calls that node. */
	setenv("DSH_SUBMITTING_NODE", original->detach_node, true);
	/* Turn `--detach=NODE` into `--detach` by truncating the argument at its `=`. */
	original->detach_node[-1] = '\0';
	return &options;
}
