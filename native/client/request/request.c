/*
 * Encodes the options and the caller's process attributes as the fields of the REQUEST frame. If the agent or
 * the runner needs a new option, add its field in this file.
 */
#include "request.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coherence/argument-files.h"
#include "bytes.h"
#include "caller.h"
#include "command-paths.h"
#include "diagnostic.h"
#include "environment.h"
#include "fields.h"
#include "frame.h"
#include "streams/placeholders.h"
#include "coherence/coherence.h"

/* The field tags of REQUEST. They mirror requestTags in src/core/wire/request.ts. */
enum {
	TAG_COMMAND = 32,
	TAG_ONLY = 33,
	TAG_EXCLUDE = 34,
	TAG_MILLICPUS = 36,
	TAG_MEMORY = 37,
	TAG_SESSION = 38,
	TAG_VERBOSITY = 39,
	TAG_REQUIRE_CLUSTER = 40,
	TAG_RETRIES = 42,
	TAG_REMOTE_SHELL_ENVIRONMENT = 44,
	TAG_CLIENT_PID = 46,
	TAG_REMOTE_SHELL = 49,
	TAG_GPUS = 51,
	TAG_GPU_MEMORY = 52,
	TAG_WAIT_MS = 53,
	TAG_HANDS_OVER_DETACHED_JOB = 54,
	TAG_REAL_DIRECTORY = 55,
	TAG_NODE_DIRECTORY = 56,
	TAG_NODE_SYSTEM = 57,
	TAG_IS_RECIPE = 58,
	TAG_ALLOWS_LOCAL_FALLBACK = 60,
	TAG_IS_UNDER_MAKE = 61,
	TAG_DETACHED = 62,
	TAG_STDIN_PATH = 63,
	TAG_STDIN_COPY = 64,
	TAG_IS_STDIN_OWNER_ONLY = 65,
	TAG_ALLOWED_PATH = 66,
	TAG_REQUESTED_LEASE_MS = 67,
	TAG_CLIENT_PID_NAMESPACE = 69,
	TAG_STRAGGLER_MS = 74,
	TAG_SKIPS_MOUNT = 75,
	TAG_IS_LOCAL_ONLY = 76,
	TAG_JOB_AGE_MS = 77,
	TAG_LOCALHOST = 78,
	TAG_RUNTIME_FILE = 81,
	TAG_EXPECTED_CPU_MS = 84,
	TAG_IS_QUEUE_OPTIONAL = 85,
	TAG_PARENT = 86,
	TAG_PLACEHOLDER = 87,
	TAG_LOCAL_DESCRIPTOR = 88,
	TAG_RUNTIME_SEARCH_DIRECTORY = 89,
	TAG_NAMED_PIPE = 90,
};

static void put_terminal(struct buffer *buffer, const struct terminal *terminal)
{
	const struct winsize *window = &terminal->window_size;
	if (terminal->descriptor < 0)
		return;
	uint8_t bytes[WINDOW_SIZE_BYTES];
	write_u32(bytes, (uint32_t)window->ws_row << 16 | window->ws_col);
	write_u32(bytes + 4, (uint32_t)window->ws_xpixel << 16 | window->ws_ypixel);
	put_bytes(buffer, TAG_WINDOW, bytes, sizeof bytes);
	put_bytes(buffer, TAG_MODES, terminal->initial_remote_modes, sizeof terminal->initial_remote_modes);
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
	 * TAG_COHERENCE_ON_NETWORK_MS covers that case: the remote node runs the barrier only if it finds the
	 * directory on a network filesystem. With TAG_COHERENCE_MS, it always does.
	 */
	bool may_be_nfs_server = options->coherence == COHERENCE_AUTO && cwd_mount_kind == MOUNT_LOCAL;
	put_number(buffer, may_be_nfs_server ? TAG_COHERENCE_ON_NETWORK_MS : TAG_COHERENCE_MS,
	           options->coherence_timeout_ms);
	if (cwd_mount_kind == MOUNT_NFS)
		put_number(buffer, TAG_DIRECTORY_INODE, status.st_ino);
	put_argument_files(buffer, options->command, status.st_dev);
	/*
	 * If the directory is on a local disk, no barrier is needed after the command, because the remote
	 * node's changes are written directly to that disk.
	 */
	return !may_be_nfs_server;
}

/*
 * Adds the fields that describe the command itself. The agent passes them on to the runner, as the payload of
 * the START frame.
 */
static void put_command_fields(struct buffer *buffer, struct request *request, const char *directory)
{
	const struct options *options = request->options;
	for (char **argument = options->command; *argument != NULL; argument += 1)
		put_text(buffer, TAG_ARGUMENT, *argument);
	put_caller_attributes(buffer);
	put_text(buffer, TAG_DIRECTORY, directory);
	put_nonzero_number(buffer, TAG_TERMINALS, request->stdio->terminals);
	put_nonzero_number(buffer, TAG_CLOSED, request->stdio->closed);
	put_nonzero_number(buffer, TAG_DEV_NULL, request->stdio->null_devices);
	put_nonzero_number(buffer, TAG_MERGED_OUTPUT, request->stdio->has_merged_output);
	if (request->stdio->input_file.is_present)
		put_input_file(buffer, &request->stdio->input_file);
	put_descriptors(buffer, &request->stdio->inherited);
	put_terminal(buffer, request->terminal);
	put_nonzero_number(buffer, TAG_TIMEOUT_MS, options->timeout_ms);
	put_nonzero_number(buffer, TAG_MEMORY_LIMIT, options->memory_limit);
	put_nonzero_number(buffer, TAG_WAIT_FOR_EOF, options->waits_for_eof);
	request->needs_barrier_after_command = put_coherence_fields(buffer, options, request->cwd_mount_kind);
}

/* Adds one field for each node name. Each value in `nodes` may be a comma-separated list. */
static void put_nodes(struct buffer *buffer, uint16_t tag, const struct string_list *nodes)
{
	for (size_t i = 0; i < nodes->count; i += 1) {
		const char *name = nodes->values[i];
		for (;;) {
			size_t length = strcspn(name, ",");
			put_bytes(buffer, tag, name, length);
			if (name[length] == '\0')
				break;
			name += length + 1;
		}
	}
}

/* Adds the paths from an option, which may be relative, and from a colon-separated environment variable. */
static void put_paths(struct buffer *buffer, uint16_t tag, const struct string_list *option_paths,
                      const char *variable, const char *current_directory)
{
	const char *next = getenv(variable);
	for (size_t i = 0; i < option_paths->count; i += 1) {
		const char *path = option_paths->values[i];
		size_t field = open_field(buffer, tag);
		if (path[0] != '/' && !(tag == TAG_ALLOWED_PATH && path[0] == '~')) {
			buffer_append(buffer, current_directory, strlen(current_directory));
			buffer_append(buffer, "/", 1);
		}
		buffer_append(buffer, path, strlen(path));
		close_field(buffer, field);
	}
	while (next != NULL && *next != '\0') {
		size_t length = strcspn(next, ":");
		if (next[0] == '/' || (tag == TAG_ALLOWED_PATH && next[0] == '~'))
			put_bytes(buffer, tag, next, length);
		next += next[length] == ':' ? length + 1 : length;
	}
}

static void put_localhost_lists(struct buffer *buffer, const struct string_list *option_values)
{
	const char *variable = getenv("DSH_LOCALHOST");
	if (variable != NULL && *variable != '\0')
		put_text(buffer, TAG_LOCALHOST, variable);
	for (size_t i = 0; i < option_values->count; i += 1)
		put_text(buffer, TAG_LOCALHOST, option_values->values[i]);
}

/*
 * Adds the environment variables with which the agent starts the remote shell (usually ssh). They let the
 * remote shell find credentials and programs, and show a password prompt. DSH_SOCKET and DSH_SHOW (see dsh(1))
 * are sent in the same way, although the agent itself reads them. src/agent/request.ts has the same list.
 */
static void put_remote_shell_environment(struct buffer *buffer)
{
	static char *const names[] = {
		"DISPLAY",  "XAUTHORITY", "PATH", "XDG_RUNTIME_DIR", "SLURM_CONF", "DSH_EXEC",
		"DSH_SHOW", "DSH_SOCKET", NULL,
	};
	static const char *const prefixes[] = {"SSH_", "KRB5", "AWS_", NULL};
	for (char **entry = environ; *entry != NULL; entry += 1) {
		bool is_needed =
			has_any_prefix(*entry, prefixes) || find_same_variable(names, *entry) != NULL;
		if (is_needed && is_valid_variable(*entry))
			put_text(buffer, TAG_REMOTE_SHELL_ENVIRONMENT, *entry);
	}
}

/* Adds the path and the content of a regular file on stdin. The agent chooses which of them the node gets. */
static void put_input_sources(struct buffer *buffer, const struct input_file *file)
{
	if (!file->is_present)
		return;
	put_input_path(buffer, TAG_STDIN_PATH, file);
	put_input_copy(buffer, TAG_STDIN_COPY, file);
	put_nonzero_number(buffer, TAG_IS_STDIN_OWNER_ONLY,
	                   (file->status.st_mode & (S_IRGRP | S_IROTH)) == 0);
}

/* Adds the files and descriptors that may keep the command on the local node. */
static void put_local_files(struct buffer *buffer, const struct request *request, const char *directory)
{
	put_runtime_files(buffer, TAG_RUNTIME_FILE, request->options->command, directory);
	put_named_pipes(buffer, TAG_NAMED_PIPE, request->options->command, directory);
	if (get_runtime_search_directory() != NULL)
		put_text(buffer, TAG_RUNTIME_SEARCH_DIRECTORY, get_runtime_search_directory());
	const struct descriptor_table *inherited = &request->stdio->inherited;
	put_placeholder_names(buffer, TAG_PLACEHOLDER, inherited);
	if (inherited->local_descriptor != 0)
		put_descriptor_name(buffer, TAG_LOCAL_DESCRIPTOR, inherited->local_descriptor);
}

static void put_client_pid(struct buffer *buffer)
{
	struct stat namespace;
	put_number(buffer, TAG_CLIENT_PID, (uint64_t)getpid());
	if (stat("/proc/self/ns/pid", &namespace) == 0)
		put_number(buffer, TAG_CLIENT_PID_NAMESPACE, namespace.st_ino);
}

static void put_request(struct request *request, const char *directory)
{
	const struct options *options = request->options;
	struct buffer *buffer = &request->payload;
	const char *real_directory = physical_directory();
	size_t command = open_field(buffer, TAG_COMMAND);
	put_command_fields(buffer, request, directory);
	close_field(buffer, command);
	put_input_sources(buffer, &request->stdio->input_file);
	put_local_files(buffer, request, real_directory);
	put_text(buffer, TAG_REAL_DIRECTORY, real_directory);
	put_paths(buffer, TAG_NODE_DIRECTORY, &options->node_directories, "DSH_NODE_DIRS",
	          real_directory[0] != '\0' ? real_directory : directory);
	put_paths(buffer, TAG_ALLOWED_PATH, &options->allowed_paths, "DSH_ALLOW", directory);
	put_localhost_lists(buffer, &options->localhost_lists);
	put_nonzero_number(buffer, TAG_NODE_SYSTEM, options->uses_node_system);
	put_nonzero_number(buffer, TAG_SKIPS_MOUNT, options->skips_mount);
	put_nodes(buffer, TAG_ONLY, &options->allowed_nodes);
	put_nodes(buffer, TAG_EXCLUDE, &options->excluded_nodes);
	if (options->has_cpu_request)
		put_number(buffer, TAG_MILLICPUS, options->millicpus);
	put_nonzero_number(buffer, TAG_MEMORY, options->memory_bytes);
	put_nonzero_number(buffer, TAG_GPUS, options->gpus);
	put_nonzero_number(buffer, TAG_GPU_MEMORY, options->gpu_memory_bytes);
	if (options->should_queue)
		put_number(buffer, TAG_WAIT_MS, options->wait_ms);
	put_nonzero_number(buffer, TAG_HANDS_OVER_DETACHED_JOB, options->hands_over_detached_job);
	if (request->job_id != NULL)
		put_text(buffer, TAG_DETACHED, request->job_id);
	put_nonzero_number(buffer, TAG_JOB_AGE_MS, request->job_age_ms);
	put_nonzero_number(buffer, TAG_IS_RECIPE, options->is_recipe);
	put_nonzero_number(buffer, TAG_IS_LOCAL_ONLY, options->is_local_only);
	put_nonzero_number(buffer, TAG_IS_QUEUE_OPTIONAL, options->should_queue && !options->needs_queue);
	if (options->parent[0] != '\0')
		put_text(buffer, TAG_PARENT, options->parent);
	put_nonzero_number(buffer, TAG_ALLOWS_LOCAL_FALLBACK, options->allows_local_fallback);
	put_nonzero_number(buffer, TAG_IS_UNDER_MAKE, getenv("MAKELEVEL") != NULL);
	put_number(buffer, TAG_SESSION, (uint64_t)getsid(0));
	put_nonzero_number(buffer, TAG_VERBOSITY, options->verbosity);
	put_nonzero_number(buffer, TAG_REQUIRE_CLUSTER, options->requires_cluster);
	put_text(buffer, TAG_REMOTE_SHELL, options->remote_shell);
	/* The agent must not retry a detached job, because the job service does that. */
	put_nonzero_number(buffer, TAG_RETRIES, options->is_detached ? 0 : options->retries);
	put_nonzero_number(buffer, TAG_REQUESTED_LEASE_MS, options->lease_ms);
	if (request->history->entry.state == HISTORY_MEASURED)
		put_number(buffer, TAG_EXPECTED_CPU_MS, request->history->entry.cpu_ms);
	put_nonzero_number(buffer, TAG_STRAGGLER_MS, options->straggler_ms);
	put_client_pid(buffer);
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
	if (length > FRAME_PAYLOAD_BYTES_MAX) {
		outcome_not_started(request->outcome,
		                    "the arguments and the environment take %zu bytes; "
		                    "at most %d can be sent",
		                    length, FRAME_PAYLOAD_BYTES_MAX);
		return;
	}
	request->is_complete = true;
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
	return request->is_complete;
}
