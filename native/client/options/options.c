/* Stores each option's value, applies defaults, and rejects conflicting options. */
#include "options.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "constants.generated.h"
#include "fields.generated.h"
#include "help.h"
#include "hints.h"
#include "memory.h"
#include "option-parser.h"
#include "program.h"

enum {
	/*
	 * The default timeout of the coherence barrier. An NFS client caches attributes for at most 60 s
	 * (acregmax, acdirmax).
	 */
	DEFAULT_COHERENCE_TIMEOUT_MS = 60000,
	/*
	 * The shortest wait for resources. `--wait=0` accepts only resources that are free now, but must
	 * still allow time for the nodes to respond.
	 */
	WAIT_MS_MIN = 500,
	COUNT_MAX = 999999,
};

static struct options parsed = {.coherence_timeout_ms = DEFAULT_COHERENCE_TIMEOUT_MS};
static bool is_given[OPTION_COUNT];
/* The values from which other settings are derived. */
static struct {
	uint64_t millicpus, memory_bytes, gpus, gpu_memory_bytes, wait_ms;
	char *shell_script, *array;
} given = {.millicpus = MILLICPUS_PER_CPU};

/* Options that cannot be combined, with advice for the error message. */
static const struct conflict {
	enum option_id first, second;
	const char *advice;
} conflicts[] = {
	{OPTION_TERMINAL, OPTION_NO_TERMINAL, "remove one"},
	{OPTION_DETACH, OPTION_TERMINAL, "a detached job has no terminal"},
	{OPTION_NO_MOUNT, OPTION_COHERENCE, "on a shared filesystem, use --node-system"},
	{OPTION_SYNC, OPTION_NO_MOUNT, "remove one"},
	{OPTION_SYNC, OPTION_NODE_DIR, "make git ignore the directory, and it stays on the node"},
	{OPTION_SYNC, OPTION_LOCALHOST,
         "localhost is then the node's own; to reach a port there, use ssh -L"},
	{OPTION_SYNC, OPTION_COHERENCE, "a copy needs no coherence barrier"},
	{OPTION_GPUS, OPTION_GPU_MEM, "to choose whole GPUs by size, use --min-gpu-mem"},
	{OPTION_MIN_GPU_MEM, OPTION_GPU_MEM, "either request whole GPUs or share one"},
};

/* Parses the optional value of --wait. Returns 0 for no limit. */
static uint64_t parse_wait_ms(const char *name, const char *text)
{
	if (text == NULL)
		return 0;
	uint64_t ms = parse_duration(name, text);
	return ms < WAIT_MS_MIN ? WAIT_MS_MIN : ms;
}

static void put_exclude_option(const char *nodes)
{
	put_request_exclude(&parsed.fields, nodes);
	put_request_exclude_options(&parsed.fields, nodes);
}

/* Parses the value of --gpus. Other schedulers accept MODEL:COUNT, so that gets the equivalent spelling. */
static uint64_t parse_gpus(const char *name, const char *text)
{
	const char *colon = strrchr(text, ':');
	if (colon != NULL && atoi(colon + 1) > 0)
		usage_error("%s %s: expected only a count; use --gpus %d, and choose the model with "
		            "--min-gpu-mem SIZE or -H NODE",
		            name, text, atoi(colon + 1));
	return parse_count(name, text, 1, GPUS_MAX);
}

/* Stores an option's value. -Wswitch reports an option that is in the table but missing here. */
static void set_option(enum option_id id, char *value)
{
	const char *name = option_table[id].name;
	struct buffer *fields = &parsed.fields;
	is_given[id] = true;
	/* clang-format off */
	switch (id) {
	case OPTION_HOST:              put_request_only(fields, check_nodes(name, value)); break;
	case OPTION_EXCLUDE:           put_exclude_option(check_nodes(name, value)); break;
	case OPTION_WAIT:              given.wait_ms = parse_wait_ms(name, value); break;
	case OPTION_RSH:               put_request_remote_shell(fields, value); break;
	case OPTION_CPUS:              given.millicpus = parse_millicpus(name, value); break;
	case OPTION_MEM:               given.memory_bytes = parse_size(name, value); break;
	case OPTION_MEM_LIMIT:         parsed.memory_limit = parse_size(name, value); break;
	case OPTION_GPUS:              given.gpus = parse_gpus(name, value); break;
	case OPTION_MIN_GPU_MEM:
	case OPTION_GPU_MEM:           given.gpu_memory_bytes = parse_size(name, value); break;
	case OPTION_SH:                given.shell_script = value; break;
	case OPTION_DETACH:            parsed.detach_node = value; parsed.is_detached = true; break;
	case OPTION_INCLUDE:           put_request_included_paths(fields, value); break;
	case OPTION_NAME:              put_request_job_name(fields, value); break;
	case OPTION_ARRAY:             given.array = value; break;
	case OPTION_AFTER:             put_request_after(fields, value); break;
	case OPTION_TIMEOUT:           parsed.timeout_ms = parse_duration(name, value); break;
	case OPTION_LEASE:             put_request_lease_ms(fields, parse_lease(name, value)); break;
	case OPTION_RETRY:             parsed.retries = parse_count(name, value, 0, COUNT_MAX); break;
	case OPTION_NO_STDIN:          parsed.has_null_stdin = true; break;
	case OPTION_TERMINAL:          parsed.terminal = TERMINAL_ALWAYS; break;
	case OPTION_NO_TERMINAL:       parsed.terminal = TERMINAL_NEVER; break;
	case OPTION_VERBOSE:           parsed.verbosity += parsed.verbosity < 2 ? 1 : 0; break;
	case OPTION_QUIET:             parsed.is_quiet = true; break;
	case OPTION_LOCALHOST:         put_request_localhost_lists(fields, value); break;
	case OPTION_ALLOW:             put_request_allowed_paths(fields, value); break;
	case OPTION_NODE_DIR:          put_request_node_directories(fields, value); break;
	case OPTION_NODE_SYSTEM:       put_request_uses_node_system(fields, true); break;
	case OPTION_SYNC:              parsed.syncs_project = true; break;
	case OPTION_NO_MOUNT:          break;
	case OPTION_COHERENCE:         parsed.coherence = parse_choice(name, value, option_table[id].choices); break;
	case OPTION_COHERENCE_TIMEOUT: parsed.coherence_timeout_ms = parse_duration(name, value); break;
	case OPTION_HELP:              print_help("dsh");
	case OPTION_VERSION:           print_version("dsh");
	case OPTION_FALLBACK:
		parse_choice(name, value, option_table[id].choices);
		parsed.allows_local_fallback = strcmp(value, "local") == 0;
		break;
	}
	/* clang-format on */
}

/* Fills in options that were not given, from environment variables and defaults. */
static void apply_defaults(void)
{
	struct buffer *fields = &parsed.fields;
	const char *lease = getenv_nonempty("DSH_LEASE");
	const char *grace = getenv_nonempty("DSH_GRACE");
	parsed.grace_ms = grace != NULL ? parse_duration("DSH_GRACE", grace) : DEFAULT_GRACE_MS;
	/* This variable carries --dsh-exclude to the commands of a build. */
	const char *excluded = getenv_nonempty("DSH_EXCLUDE");
	if (!is_given[OPTION_HOST] && excluded != NULL) {
		put_request_exclude(fields, check_nodes("DSH_EXCLUDE", excluded));
		put_request_exclude_variable(fields, excluded);
	}
	if (!is_given[OPTION_RSH])
		put_request_remote_shell(fields, getenv_nonempty("DSH_RSH"));
	if (!is_given[OPTION_LEASE] && lease != NULL)
		put_request_lease_ms(fields, parse_lease("DSH_LEASE", lease));
	put_request_uses_node_system(fields, getenv_boolean("DSH_NODE_SYSTEM"));
	put_request_node_directories_variable(fields, getenv("DSH_NODE_DIRS"));
	put_request_allow_variable(fields, getenv("DSH_ALLOW"));
	put_request_localhost_variable(fields, getenv("DSH_LOCALHOST"));
	put_request_cache_size_variable(fields, getenv("DSH_CACHE_SIZE"));
	put_request_allows_degraded(fields, getenv_boolean("DSH_ALLOW_DEGRADED"));
	put_request_enclosing_job(fields, getenv_nonempty("DSH_JOB_ID"));
	/* srun sets this variable for dsh alone. */
	parsed.is_slurm_step = getenv_nonempty("DSH_PARENT_JOB") != NULL;
	put_request_detached(fields, getenv_nonempty("DSH_PARENT_JOB"));
	unsetenv("DSH_PARENT_JOB");
}

static bool needs_gpu(void)
{
	return given.gpus > 0 || given.gpu_memory_bytes > 0;
}

/* Exits with a usage error if options conflict, and sets the options that other options imply. */
static void validate_and_complete_options(void)
{
	if (parsed.command[0] == NULL)
		usage_error("no command was given; try dsh -v hostname, or see dsh --help");
	for (size_t i = 0; i < sizeof conflicts / sizeof conflicts[0]; i += 1) {
		const struct conflict *conflict = &conflicts[i];
		if (is_given[conflict->first] && is_given[conflict->second])
			usage_error("%s cannot be used with %s; %s", option_table[conflict->first].name,
			            option_table[conflict->second].name, conflict->advice);
	}
	if (is_given[OPTION_GPU_MEM] && given.gpu_memory_bytes == 0)
		usage_error("--gpu-mem 0: expected the size of the share, such as 8G");
	if (is_given[OPTION_MIN_GPU_MEM] && given.gpus == 0)
		given.gpus = 1;
	if (parsed.allows_local_fallback && (needs_gpu() || parsed.is_detached))
		usage_error("--fallback=local cannot be used with GPUs or --detach; remove it");
	if (!parsed.is_detached &&
	    (is_given[OPTION_NAME] || is_given[OPTION_ARRAY] || is_given[OPTION_AFTER]))
		usage_error("--name, --array and --after apply only to detached jobs; add --detach");
	if (is_given[OPTION_INCLUDE] && parsed.detach_node == NULL && !parsed.syncs_project)
		usage_error("--include applies only to a copy of the project; add --sync or --detach=NODE");
	if (parsed.syncs_project && parsed.detach_node != NULL)
		usage_error("--sync cannot be used with --detach=NODE, which makes its own copy; remove one, "
		            "or use --detach -H NODE");
	if (given.memory_bytes < parsed.memory_limit)
		given.memory_bytes = parsed.memory_limit;
	bool skips_mount = is_given[OPTION_NO_MOUNT] || parsed.syncs_project;
	put_request_skips_mount(&parsed.fields, skips_mount);
	put_request_syncs_project(&parsed.fields, parsed.syncs_project);
	/* The node's files are not the caller's, so their versions are not comparable. */
	if (skips_mount)
		parsed.coherence = COHERENCE_OFF;
}

/*
 * Tells the nested dsh commands of a queued job about the CPUs that they may borrow (src/core/queue/nested-jobs.ts).
 * A detached job borrows none, because it may outlive its parent. Returns whether this command may borrow any.
 */
static bool exchange_parent_variable(void)
{
	static const char name[] = "DSH_HOLDS_CPUS";
	char value[64];
	const char *parent = getenv_nonempty(name);
	unsigned long depth = (parent != NULL ? strtoul(parent, NULL, 10) : 0) + 1;
	if (parsed.is_detached)
		unsetenv(name);
	else
		put_request_parent(&parsed.fields, parent);
	if (parsed.should_queue && given.millicpus > 0) {
		snprintf(value, sizeof value, "%lu:%" PRIu64 ":%d.%" PRId64, depth, given.millicpus, getpid(),
		         now_ms());
		setenv(name, value, true);
	}
	return parent != NULL && !parsed.is_detached;
}

/*
 * Keeps numerical libraries within the job's CPUs, unless the user has chosen a thread count. DSH_THREADS marks a
 * value as dsh's own, as in src/slurm/environment.ts, so that a nested job does not inherit it.
 */
static void set_thread_count(void)
{
	char count[32];
	const char *current = getenv_nonempty("OMP_NUM_THREADS"), *own = getenv("DSH_THREADS");
	if (current != NULL && (own == NULL || strcmp(current, own) != 0))
		return;
	bool has_cpu_count = is_given[OPTION_CPUS] || (given.array != NULL && !needs_gpu());
	if (has_cpu_count && given.millicpus > 0) {
		snprintf(count, sizeof count, "%" PRIu64,
		         (given.millicpus + MILLICPUS_PER_CPU - 1) / MILLICPUS_PER_CPU);
		setenv("OMP_NUM_THREADS", count, true);
		setenv("DSH_THREADS", count, true);
	} else if (current != NULL) {
		unsetenv("OMP_NUM_THREADS");
		unsetenv("DSH_THREADS");
	}
}

static void put_resource_request(struct buffer *fields)
{
	if (is_given[OPTION_CPUS])
		put_request_millicpus(fields, given.millicpus);
	put_request_memory_bytes(fields, given.memory_bytes);
	put_request_gpus(fields, given.gpus);
	put_request_gpu_memory_bytes(fields, given.gpu_memory_bytes);
	put_request_wait_ms(fields, given.wait_ms);
	put_request_array(fields, given.array);
}

static void configure_queueing(void)
{
	parsed.should_queue = is_given[OPTION_WAIT] || is_given[OPTION_CPUS] || given.memory_bytes > 0 ||
	                      needs_gpu() || given.array != NULL;
	if (parsed.should_queue)
		put_resource_request(&parsed.fields);
	if (parsed.should_queue || parsed.is_detached)
		set_thread_count();
	bool is_nested = exchange_parent_variable();
	/* Without a queue, only %N can keep all tasks from starting at once. */
	bool is_unlimited_array =
		given.array != NULL && !(is_given[OPTION_HOST] && strchr(given.array, '%') != NULL);
	/* A nested command may be on a node whose daemon it cannot reach. */
	bool needs_queue = (is_given[OPTION_WAIT] && !is_nested) || needs_gpu() || is_unlimited_array;
	bool forbids_fallback =
		(is_given[OPTION_FALLBACK] || parsed.syncs_project) && !parsed.allows_local_fallback;
	put_request_is_queue_optional(&parsed.fields, parsed.should_queue && !needs_queue);
	put_request_require_cluster(&parsed.fields, forbids_fallback);
	parsed.needs_cluster = forbids_fallback || needs_queue || parsed.is_detached || is_given[OPTION_HOST];
}

/* Exits with a usage error for `dsh --wait 5m make`, where an optional value lacks its `=`. */
static void reject_separated_value(char *option, char *program)
{
	if ((strcmp(option, "--wait") != 0 && strcmp(option, "--detach") != 0) || program_exists(program))
		return;
	const char *hint = find_hint("separated-value", (char *[]){option, program, NULL});
	if (hint != NULL)
		usage_error("%s: command not found%s", program, hint);
}

struct options *read_options(int argc, char *argv[])
{
	char **rest = parse_options(argc, argv, set_option);
	if (given.shell_script == NULL && rest[0] != NULL && rest > argv + 1)
		reject_separated_value(rest[-1], rest[0]);
	char *shell[] = {"/bin/sh", "-c", given.shell_script, "sh"};
	parsed.command = given.shell_script == NULL ? rest : prepend_arguments(shell, 4, rest);
	/* See src/job-service/orphans.ts. */
	put_request_is_local_only(&parsed.fields, strcmp(argv[0], ORPHAN_STOPPER_NAME) == 0);
	put_request_is_shell_script(&parsed.fields, is_given[OPTION_SH]);
	apply_defaults();
	validate_and_complete_options();
	configure_queueing();
	return &parsed;
}
