/* Encodes the command, and the facts about its caller, as the fields of the REQUEST frame. */
#include "request.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "caller.h"
#include "clock.h"
#include "coherence/argument-files.h"
#include "coherence/coherence.h"
#include "command-paths.h"
#include "constants.generated.h"
#include "diagnostic.h"
#include "environment.h"
#include "fields.generated.h"
#include "frame.h"
#include "program.h"
#include "recipe-facts.h"

static void put_terminal(struct buffer *buffer, const struct terminal *terminal)
{
	const struct winsize *window = &terminal->window_size;
	if (terminal->descriptor < 0)
		return;
	put_command_window(buffer, (struct window_size){window->ws_row, window->ws_col, window->ws_xpixel,
	                                                window->ws_ypixel});
	put_command_modes(buffer, terminal->initial_remote_modes, sizeof terminal->initial_remote_modes);
}

/*
 * Adds the fields for the coherence barrier: its timeout, and the attributes that the local node sees for the
 * files in the command's arguments. Returns whether the barrier must also run after the command.
 */
static bool put_coherence_fields(struct buffer *buffer, const struct options *options,
                                 enum mount_kind cwd_mount_kind)
{
	struct stat status;
	if (options->coherence == COHERENCE_OFF || stat(".", &status) < 0)
		return false;
	/*
	 * Even if the directory is on a local disk, this node may export it over NFS.
	 * COMMAND_TAG_COHERENCE_ON_NETWORK_MS covers that case: the remote node runs the barrier only if it finds the
	 * directory on a network filesystem. With COMMAND_TAG_COHERENCE_MS, it always does.
	 */
	bool may_be_nfs_server = options->coherence == COHERENCE_AUTO && cwd_mount_kind == MOUNT_LOCAL;
	put_number(buffer, may_be_nfs_server ? COMMAND_TAG_COHERENCE_ON_NETWORK_MS : COMMAND_TAG_COHERENCE_MS,
	           options->coherence_timeout_ms);
	if (cwd_mount_kind == MOUNT_NFS)
		put_command_directory_inode(buffer, status.st_ino);
	put_argument_files(buffer, options->command, status.st_dev);
	/*
	 * If the directory is on a local disk, no barrier is needed after the command, because the remote
	 * node's changes are written directly to that disk.
	 */
	return !may_be_nfs_server;
}

/* Bounds the wait for the background processes of a command that must leave nothing behind. */
static void put_leftover_wait(struct buffer *buffer, const struct options *options)
{
	/* This also covers the commands that a detached job starts. */
	bool is_detached = getenv_nonempty("DSH_JOB_ID") != NULL;
	/* Slurm ends a step as soon as its tasks have exited. */
	if (options->is_slurm_step) {
		put_command_leftover_wait_ms(buffer, 0);
	} else if (options->should_queue || options->timeout_ms > 0 || is_detached || options->is_recipe) {
		put_command_leftover_wait_ms(buffer, clamp_ms(options->grace_ms));
		/* make sees only the status of a recipe's shell. */
		put_command_needs_whole_output(buffer, !options->is_recipe);
	}
}

void put_command_fields(struct buffer *buffer, struct request *request, const char *directory)
{
	const struct options *options = request->options;
	for (char **argument = options->command; *argument != NULL; argument += 1)
		put_command_arguments(buffer, *argument);
	put_caller_attributes(buffer);
	put_command_directory(buffer, directory);
	put_command_terminals(buffer, request->stdio->terminals);
	put_command_closed(buffer, request->stdio->closed);
	put_command_has_input_ended(buffer, request->stdio->has_input_ended);
	put_command_has_unreadable_input(buffer, request->stdio->has_unreadable_input);
	put_command_null_devices(buffer, request->stdio->null_devices);
	put_command_has_merged_output(buffer, request->stdio->has_merged_output);
	if (request->stdio->input_file.is_present)
		put_input_file(buffer, &request->stdio->input_file);
	put_descriptors(buffer, &request->stdio->inherited);
	put_terminal(buffer, request->terminal);
	put_command_timeout_ms(buffer, options->timeout_ms);
	put_command_grace_ms(buffer, options->grace_ms);
	put_command_memory_limit(buffer, options->memory_limit);
	put_leftover_wait(buffer, options);
	request->needs_barrier_after_command = put_coherence_fields(buffer, options, request->cwd_mount_kind);
}

static void put_remote_shell_environment(struct buffer *buffer)
{
	for (char **entry = environ; *entry != NULL; entry += 1) {
		bool is_needed = has_any_prefix(*entry, request_variable_prefixes) ||
		                 find_same_variable(request_variables, *entry) != NULL;
		if (is_needed && is_valid_variable(*entry))
			put_request_remote_shell_environment(buffer, *entry);
	}
}

/* Adds the path and the content of a regular file on stdin. The agent chooses which of them the node gets. */
static void put_input_sources(struct buffer *buffer, const struct input_file *file)
{
	if (!file->is_present)
		return;
	put_input_path(buffer, file);
	put_input_copy(buffer, file);
	put_request_is_stdin_owner_only(buffer, (file->status.st_mode & (S_IRGRP | S_IROTH)) == 0);
}

static void put_output_files(struct buffer *buffer, const struct stdio_setup *stdio)
{
	char text[48];
	put_request_redirected(buffer, stdio->redirected);
	for (int descriptor = STDOUT_FILENO; descriptor <= STDERR_FILENO; descriptor += 1) {
		const struct stat *status = &stdio->status[descriptor];
		snprintf(text, sizeof text, "%ju %ju", (uintmax_t)status->st_dev, (uintmax_t)status->st_ino);
		if (S_ISREG(status->st_mode))
			put_request_output_files(buffer, text);
	}
}

/* Adds what both the agent and the job service get. */
static void put_common_fields(struct buffer *buffer, const struct options *options,
                              const struct descriptor_table *inherited)
{
	struct stat namespace;
	buffer_append(buffer, options->fields.bytes, buffer_length(&options->fields));
	put_descriptor_facts(buffer, inherited);
	put_request_client_pid(buffer, (uint64_t)getpid());
	if (stat("/proc/self/ns/pid", &namespace) == 0)
		put_request_client_pid_namespace(buffer, namespace.st_ino);
}

static void put_request(struct request *request, const char *directory)
{
	const struct options *options = request->options;
	struct buffer *buffer = &request->payload;
	const char *real_directory = physical_directory();
	size_t command = open_field(buffer, REQUEST_TAG_COMMAND);
	put_command_fields(buffer, request, directory);
	close_field(buffer, command);
	put_common_fields(buffer, options, &request->stdio->inherited);
	put_input_sources(buffer, &request->stdio->input_file);
	put_output_files(buffer, request->stdio);
	put_command_paths(buffer, options->command, real_directory);
	if (options->is_recipe)
		put_recipe_facts(buffer, options->command, real_directory);
	put_request_directory(buffer, real_directory);
	put_request_is_warm_up(buffer, strcmp(program_invocation_name, WARM_UP_NAME) == 0);
	put_request_is_recipe(buffer, options->is_recipe);
	put_request_allows_local_fallback(buffer, options->allows_local_fallback);
	put_request_is_under_make(buffer, getenv("MAKELEVEL") != NULL);
	put_request_session(buffer, (uint64_t)getsid(0));
	put_request_verbosity(buffer, options->verbosity);
	/* The agent must not retry a detached job, because the job service does that. */
	put_request_retries(buffer, options->is_detached ? 0 : options->retries);
	put_remote_shell_environment(buffer);
}

static void encode_request(void *argument)
{
	struct request *request = argument;
	const char *directory = caller_directory(request->outcome);
	if (directory == NULL)
		return;
	put_request(request, directory);
	size_t length = buffer_length(&request->payload);
	if (length > FRAME_PAYLOAD_BYTES_MAX)
		outcome_not_started(request->outcome,
		                    "the arguments and the environment take %zu bytes; "
		                    "at most %d can be sent",
		                    length, FRAME_PAYLOAD_BYTES_MAX);
}

bool build_request(struct request *request)
{
	static const char *_Atomic current_path = ".";
	request->cwd_mount_kind = mount_kind_of_path(".");
	if (request->cwd_mount_kind == MOUNT_LOCAL)
		encode_request(request);
	else if (!run_with_coherence_timeout(request->options, &current_path, encode_request, request)) {
		print_diagnostic("the command was not started");
		/*
		 * The worker thread that runs encode_request may still be running, so its results must
		 * not be used.
		 */
		_exit(EXIT_INCOHERENT);
	}
	return request->outcome->kind != OUTCOME_NOT_STARTED;
}

void build_submission(struct buffer *buffer, const struct options *options)
{
	static struct descriptor_table inherited;
	struct failure failure;
	size_t command = open_field(buffer, REQUEST_TAG_COMMAND);
	for (char **argument = options->command; *argument != NULL; argument += 1)
		put_command_arguments(buffer, *argument);
	close_field(buffer, command);
	inspect_descriptors(&inherited, options, 0);
	put_common_fields(buffer, options, &inherited);
	put_request_retries(buffer, options->retries);
	if (getenv("PATH") != NULL && !program_exists(options->command[0])) {
		describe_missing_program(options->command[0], &failure);
		put_request_missing_program(buffer, failure.message);
	}
}
