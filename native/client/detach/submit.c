/* Sends the parsed options to the job service, which reads the rest of the job from /proc. */
#include "submit.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "environment.h"
#include "memory.h"
#include "mount-kind.h"
#include "program.h"
#include "request/caller.h"
#include "service-connection.h"

enum { CONNECT_ATTEMPTS_MAX = 1000, REQUESTS_MAX = 20, CONNECT_PAUSE_US = 20000 };

/* Tells the dsh on NODE of --detach=NODE how the user calls that node. */
static const char node_variable[] = "DSH_SUBMITTING_NODE";

/* Exits if the job cannot work, so that the user learns of a typo now and not after hours in the queue. */
static void validate_job(const struct options *options, struct outcome *outcome)
{
	struct failure failure;
	if (mount_kind_of_path("/var/tmp") == MOUNT_FORWARDED)
		usage_error(
			"--detach: the filesystem is forwarded from another node; start the job on that node");
	if (caller_directory(outcome) == NULL)
		outcome_exit(outcome);
	bool uses_local_programs = !options->uses_node_system && !options->skips_mount &&
	                           options->node_directories.count == 0 &&
	                           getenv_nonempty("DSH_NODE_DIRS") == NULL && getenv("PATH") != NULL;
	if (!uses_local_programs || program_exists(options->command[0]))
		return;
	describe_missing_program(options->command[0], &failure);
	outcome_exec_failed(outcome, &failure);
	outcome_exit(outcome);
}

static void put_number(FILE *service, const char *name, uint64_t value)
{
	fprintf(service, "\"%s\":%" PRIu64 ",", name, value);
}

/* Writes the values of a repeated option as one comma-separated string. */
static void put_list(FILE *service, const char *name, const struct string_list *list)
{
	struct buffer text = {0};
	for (size_t i = 0; i < list->count; i += 1) {
		buffer_append(&text, list->values[i], strlen(list->values[i]));
		buffer_append(&text, i + 1 < list->count ? "," : "", 1);
	}
	put_json_field(service, name, (char *)text.bytes);
	buffer_free(&text);
}

static void send_request(FILE *service, const struct options *options, const struct timespec *start)
{
	struct stat namespace = {0};
	uint64_t command_length = 0;
	while (options->command[command_length] != NULL)
		command_length += 1;
	stat("/proc/self/ns/pid", &namespace);
	fprintf(service, "{\"key\":\"%d-%ld-%ld\",", getpid(), (long)start->tv_sec, start->tv_nsec);
	fprintf(service, "\"caller\":{\"pid\":%d,\"pidNamespace\":%ju},", getpid(),
	        (uintmax_t) namespace.st_ino);
	put_number(service, "commandLength", command_length);
	put_json_field(service, "shellScript", options->shell_script);
	put_json_field(service, "name", options->job_name);
	put_json_field(service, "array", options->array);
	put_json_field(service, "remoteShell", options->remote_shell);
	put_list(service, "after", &options->dependencies);
	put_list(service, "only", &options->allowed_nodes);
	put_list(service, "exclude", &options->excluded_nodes);
	if (options->has_cpu_request)
		put_number(service, "millicpus", options->millicpus);
	put_number(service, "isQueueOptional", options->should_queue && !options->needs_queue);
	put_number(service, "memoryBytes", options->memory_bytes);
	put_number(service, "gpus", options->gpus);
	put_number(service, "gpuMemoryBytes", options->gpu_memory_bytes);
	put_number(service, "isMountOptional", options->uses_node_system || options->skips_mount);
	put_number(service, "retries", options->retries);
	if (options->should_queue)
		put_number(service, "waitMs", options->wait_ms);
	fputs("\"op\":\"detach\"}\n", service);
	fflush(service);
}

_Noreturn static void exit_with_job_id(const struct options *options, const char *id)
{
	const char *node = getenv_nonempty(node_variable);
	if ((node == NULL ? printf("%s\n", id) : printf("%s:%s\n", node, id)) < 0 || fflush(stdout) != 0) {
		print_diagnostic("job %s was submitted, but its ID could not be printed: %s", id,
		                 strerror(errno));
		_exit(1);
	}
	if (!options->is_quiet)
		print_diagnostic(
			"you may log out, but a running job may pause if %s is suspended, and is lost if it is shut down",
			node != NULL ? node : host_name());
	_exit(0);
}

_Noreturn void submit_job(const struct options *options)
{
	struct outcome outcome = {0};
	struct timespec start;
	int status, requests = 0;
	validate_job(options, &outcome);
	open_missing_standard_descriptors();
	open_job_directory(PRIVATE_CREATE);
	signal(SIGPIPE, SIG_IGN);
	clock_gettime(CLOCK_REALTIME, &start);
	for (int attempt = 0; attempt < CONNECT_ATTEMPTS_MAX && requests < REQUESTS_MAX; attempt += 1) {
		FILE *service = connect_to_job_service();
		if (service == NULL) {
			usleep(attempt == 0 ? 0 : CONNECT_PAUSE_US);
			if (!start_job_service(&outcome))
				outcome_exit(&outcome);
			continue;
		}
		send_request(service, options, &start);
		requests += 1;
		const char *body = read_response(service, &status);
		fclose(service);
		if (body == NULL)
			continue;
		if (status == 0)
			exit_with_job_id(options, body);
		print_diagnostic("%s", body);
		_exit(status);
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
		.lease_ms = original->lease_ms,
		.coherence = original->coherence,
		.coherence_timeout_ms = original->coherence_timeout_ms,
		.node_directories = original->node_directories,
		.skips_mount = original->skips_mount,
		.remote_shell = original->remote_shell,
	};
	parse_nodes("--detach", original->detach_node, &options.allowed_nodes);
	setenv(node_variable, original->detach_node, true);
	/* Turn `--detach=NODE` into `--detach` by truncating the argument at its `=`. */
	original->detach_node[-1] = '\0';
	return &options;
}
