/* Sends a request to the job service until it responds, and prints the response. */
#include "submit.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "installation.h"
#include "memory.h"
#include "mount-kind.h"
#include "request/caller.h"
#include "request/request.h"
#include "service-connection.h"
#include "streams/peek.h"

enum { CONNECT_ATTEMPTS_MAX = 1000, REQUESTS_MAX = 20, CONNECT_PAUSE_US = 20000 };

_Noreturn static void exit_with_response(const struct options *options, const struct job_response *response)
{
	if (response->id != NULL && (puts(response->id) < 0 || fflush(stdout) != 0)) {
		print_diagnostic("job %s was submitted, but its ID could not be printed: %s", response->id,
		                 strerror(errno));
		_exit(1);
	}
	if (response->notice != NULL && !options->is_quiet)
		print_diagnostic("%s", response->notice);
	if (response->id == NULL || (!options->is_quiet && isatty(STDERR_FILENO)))
		print_diagnostic("%s", response->message);
	_exit((int)response->status);
}

/*
 * Returns whether stdin may have data, and then says that the job does not get it. Refusing the job would break
 * `while read` loops.
 */
static bool withhold_input(const struct options *options)
{
	enum input_state input = options->has_null_stdin ? INPUT_NONE : probe_input();
	if (input == INPUT_PRESENT || (input == INPUT_POSSIBLE && !options->is_quiet))
		print_diagnostic("a detached job cannot read standard input; use --sh 'COMMAND <FILE', "
		                 "or pass -n if it needs none");
	return input != INPUT_NONE;
}

/* Becomes src/handover/main.ts, which reads the request from stdin. */
_Noreturn static void exec_handover(const struct options *options, const struct buffer *request, char *argv[])
{
	char *prefix[] = {options->detach_node, options->is_quiet ? "quiet" : ""};
	int file = memfd_create("dsh-request", MFD_CLOEXEC);
	if (pwrite(file, buffer_front(request), buffer_length(request), 0) != (ssize_t)buffer_length(request))
		usage_error("cannot store the request: %s", strerror(errno));
	dup2(file, STDIN_FILENO);
	exec_script("handover.cjs", prepend_arguments(prefix, 2, argv + 1));
}

_Noreturn void submit_job(const struct options *options, char *argv[])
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
	put_request_has_withheld_input(&request, withhold_input(options));
	open_job_directory(PRIVATE_CREATE);
	if (options->detach_node != NULL)
		exec_handover(options, &request, argv);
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
