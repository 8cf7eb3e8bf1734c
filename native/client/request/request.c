#include "request.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bytes.h"
#include "caller.h"
#include "remote/coherence.h"
#include "diagnostic.h"
#include "fields.h"
#include "frame.h"
#include "host-variables.h"

enum {
	TAG_COMMAND = 32,
	TAG_ONLY = 33,
	TAG_EXCLUDE = 34,
	TAG_CPUS = 36,
	TAG_MEMORY = 37,
	TAG_SESSION = 38,
	TAG_VERBOSITY = 39,
	TAG_REQUIRE_CLUSTER = 40,
	TAG_RETRIES = 42,
	TAG_SHELL_VARIABLE = 44,
	TAG_CALLER_PID = 46,
	TAG_SHELL = 49,
	TAG_GPUS = 51,
	TAG_GPU_MEMORY = 52,
	TAG_WAIT_MS = 53,
	TAG_IS_INDEPENDENT = 54,
	TAG_REAL_DIRECTORY = 55,
	TAG_NODE_DIRECTORY = 56,
	TAG_NODE_SYSTEM = 57,
	TAG_IS_LINE = 58,
	TAG_IS_HELD = 59,
	TAG_MAY_RUN_HERE = 60,
	TAG_IS_UNDER_MAKE = 61,
	TAG_DETACHED = 62,
};

static void put_terminal(struct buffer *buffer, const struct terminal *terminal)
{
	const struct winsize *window = &terminal->window;
	if (terminal->descriptor < 0)
		return;
	uint8_t bytes[WINDOW_BYTES];
	write_u32(bytes, (uint32_t)window->ws_row << 16 | window->ws_col);
	write_u32(bytes + 4, (uint32_t)window->ws_xpixel << 16 | window->ws_ypixel);
	put_bytes(buffer, TAG_WINDOW, bytes, sizeof bytes);
	put_bytes(buffer, TAG_MODES, terminal->modes, sizeof terminal->modes);
}

static void put_command(struct buffer *buffer, struct request *request, const char *directory)
{
	const struct options *options = request->options;
	for (char **word = options->command; *word != NULL; word += 1)
		put_text(buffer, TAG_ARGUMENT, *word);
	put_caller(buffer);
	put_text(buffer, TAG_DIRECTORY, directory);
	put_number_if(buffer, TAG_TERMINALS, request->standard->terminals);
	put_number_if(buffer, TAG_CLOSED, request->standard->closed);
	put_number_if(buffer, TAG_DEV_NULL, request->standard->null_devices);
	put_number_if(buffer, TAG_ONE_OUTPUT, request->standard->has_one_output);
	put_terminal(buffer, request->terminal);
	put_number_if(buffer, TAG_TIMEOUT_MS, options->timeout_ms);
	put_number_if(buffer, TAG_MEMORY_LIMIT, options->memory_limit);
	put_number_if(buffer, TAG_KEEP_OUTPUT, options->keeps_output);
	request->is_coherent = put_coherence(buffer, options, request->mount);
}

static void put_nodes(struct buffer *buffer, uint16_t tag, const struct list *nodes)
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

/* Directories of --node-dir may be relative, and DSH_NODE_DIRS has colons between them. */
static void put_node_directories(struct buffer *buffer, const struct list *given, const char *current)
{
	const char *next = getenv("DSH_NODE_DIRS");
	for (size_t i = 0; i < given->count; i += 1) {
		const char *path = given->values[i];
		size_t field = open_field(buffer, TAG_NODE_DIRECTORY);
		if (path[0] != '/') {
			buffer_append(buffer, current, strlen(current));
			buffer_append(buffer, "/", 1);
		}
		buffer_append(buffer, path, strlen(path));
		close_field(buffer, field);
	}
	while (next != NULL && *next != '\0') {
		size_t length = strcspn(next, ":");
		if (next[0] == '/')
			put_bytes(buffer, TAG_NODE_DIRECTORY, next, length);
		next += next[length] == ':' ? length + 1 : length;
	}
}

/*
 * The variables of this call that the agent needs: those of the remote shell (keys, programs, a way
 * to ask for a password), the daemon's socket, and what to show. src/agent/request.ts
 * has the same list.
 */
static void put_shell_variables(struct buffer *buffer)
{
	static const char *const names[] = {
		"DISPLAY",    "XAUTHORITY", "PATH",     "XDG_RUNTIME_DIR",
		"SLURM_CONF", "DSH_EXEC",   "DSH_SHOW", "DSH_SOCKET",
	};
	static const char *const groups[] = {"SSH_", "KRB5", "AWS_"};
	for (char **entry = environ; *entry != NULL; entry += 1) {
		bool is_wanted = false;
		for (size_t i = 0; i < sizeof groups / sizeof groups[0]; i += 1)
			is_wanted = is_wanted || strncmp(*entry, groups[i], 4) == 0;
		for (size_t i = 0; i < sizeof names / sizeof names[0]; i += 1)
			is_wanted = is_wanted || has_same_name(*entry, names[i]);
		if (is_wanted && is_variable(*entry))
			put_text(buffer, TAG_SHELL_VARIABLE, *entry);
	}
}

static void put_request(struct request *request, const char *directory)
{
	const struct options *options = request->options;
	struct buffer *buffer = &request->frames;
	size_t command = open_field(buffer, TAG_COMMAND);
	put_command(buffer, request, directory);
	close_field(buffer, command);
	put_text(buffer, TAG_REAL_DIRECTORY, kernel_path());
	put_node_directories(buffer, &options->node_directories, directory);
	put_number_if(buffer, TAG_NODE_SYSTEM, options->uses_node_system);
	put_nodes(buffer, TAG_ONLY, &options->only);
	put_nodes(buffer, TAG_EXCLUDE, &options->excluded);
	put_number(buffer, TAG_CPUS, options->cpus);
	/* A node must have the memory that the command may take. */
	put_number_if(buffer, TAG_MEMORY,
	              options->memory_bytes > options->memory_limit ? options->memory_bytes
	                                                            : options->memory_limit);
	put_number_if(buffer, TAG_GPUS, options->gpus);
	put_number_if(buffer, TAG_GPU_MEMORY, options->gpu_memory_bytes);
	if (options->waits)
		put_number(buffer, TAG_WAIT_MS, options->wait_ms);
	put_number_if(buffer, TAG_IS_INDEPENDENT, options->is_independent);
	if (request->job != NULL)
		put_text(buffer, TAG_DETACHED, request->job);
	put_number_if(buffer, TAG_IS_LINE, options->is_line);
	put_number_if(buffer, TAG_IS_HELD, options->holds_cpus);
	put_number_if(buffer, TAG_MAY_RUN_HERE, options->may_run_here);
	put_number_if(buffer, TAG_IS_UNDER_MAKE, options->waits && getenv("MAKELEVEL") != NULL);
	put_number(buffer, TAG_SESSION, (uint64_t)getsid(0));
	put_number_if(buffer, TAG_VERBOSITY, options->verbosity);
	put_number_if(buffer, TAG_REQUIRE_CLUSTER, options->requires_cluster);
	put_text(buffer, TAG_SHELL, options->shell);
	/* The keeper of a detached job repeats it. */
	put_number_if(buffer, TAG_RETRIES, options->is_detached ? 0 : options->retries);
	put_number(buffer, TAG_CALLER_PID, (uint64_t)getpid());
	put_shell_variables(buffer);
}

/* HELLO, then the request. */
static void write_frames(void *argument)
{
	struct request *request = argument;
	struct buffer *frames = &request->frames;
	enum { HELLO_BYTES = FRAME_HEADER_BYTES + 8 };
	const char *directory = caller_directory(request->outcome);
	if (directory == NULL)
		return;
	uint8_t *hello = buffer_reserve(frames, HELLO_BYTES + FRAME_HEADER_BYTES);
	buffer_commit(frames, HELLO_BYTES + FRAME_HEADER_BYTES);
	frame_write_header(hello, 0, FRAME_HELLO, HELLO_BYTES - FRAME_HEADER_BYTES);
	write_u32(hello + FRAME_HEADER_BYTES, PROTOCOL_VERSION);
	write_u32(hello + FRAME_HEADER_BYTES + 4, 0);
	put_request(request, directory);
	size_t length = buffer_length(frames) - HELLO_BYTES - FRAME_HEADER_BYTES;
	if (length > FRAME_PAYLOAD_BYTES_MAX) {
		outcome_not_started(request->outcome,
		                    "the arguments and the environment take %zu bytes; "
		                    "at most %d can be sent",
		                    length, FRAME_PAYLOAD_BYTES_MAX);
		return;
	}
	frame_write_header(frames->bytes + frames->start + HELLO_BYTES, CLIENT_JOB, FRAME_REQUEST, length);
	request->is_ready = true;
}

bool make_request(struct request *request)
{
	static const char *_Atomic awaited = ".";
	request->mount = mount_kind_of(".");
	if (request->mount == MOUNT_LOCAL)
		write_frames(request);
	else if (!have_patience(request->options, &awaited, write_frames, request)) {
		complain("the command was not started");
		/* The work may still go on in its thread, so nothing here may use its results. */
		_exit(EXIT_INCOHERENT);
	}
	return request->is_ready;
}
