/*
 * The parsed options of dsh. To add an option, define it in src/cli/programs/dsh.ts, add a member to struct
 * options, and store its value in options.c.
 */
#ifndef DSH_OPTIONS_H
#define DSH_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "option-values.h"

/*
 * Whether the command gets a pseudoterminal. TERMINAL_AUTO, the default, gives it one only if dsh has a
 * terminal. The other two modes are -t and -T.
 */
enum terminal_mode {
	TERMINAL_AUTO,
	TERMINAL_ALWAYS,
	TERMINAL_NEVER,
};

/*
 * Whether to use the coherence barrier, which waits until the local and the remote node see the same versions
 * of the command's files.
 */
enum coherence_mode {
	/* Only if the command's directory is on a network filesystem. */
	COHERENCE_AUTO,
	COHERENCE_ON,
	COHERENCE_OFF,
};

/* The options of one invocation, with environment variables and defaults applied. */
struct options {
	/* At least one argument, then NULL. */
	char **command;
	uint64_t verbosity;
	bool is_quiet;
	/* True if the command reads /dev/null instead of dsh's stdin (--no-stdin). */
	bool has_null_stdin;
	enum terminal_mode terminal;
	/*
	 * True if dsh must fail rather than run the command locally when the cluster is unavailable
	 * (--fallback=fail).
	 */
	bool requires_cluster;
	/* The value of --sh, or NULL. */
	const char *shell_script;
	/* True if the client submits a detached job, or runs one for its supervisor. */
	bool is_detached;
	/* The values of --name, --array and --after, which the job service parses. */
	const char *job_name;
	const char *array;
	struct string_list dependencies;
	/* The job under which dshd lists this command, if srun has started it, or NULL. */
	const char *parent_job_id;
	/* The NODE of --detach=NODE, or NULL. It points into argv, just after the `=`. */
	char *detach_node;
	/*
	 * True for the command that implements --detach=NODE, namely `dsh --detach ...` run on NODE. The
	 * detached job that this command starts must keep running without the local node, so the command cannot
	 * use file forwarding.
	 */
	bool hands_over_detached_job;
	/* True if dsh waits until all of the command's processes have closed their output (--until-eof). */
	bool waits_for_eof;
	/* True if the command runs locally when it cannot be placed (--fallback=local). */
	bool allows_local_fallback;
	/* True if the client runs a recipe command (see build/recipe-client.h). */
	bool is_recipe;
	/* True if the recipe command needs the agent only to wait for a local CPU (see recipe/local-rules.h). */
	bool is_local_only;
	/* True if the recipe command runs locally so that its cost can be measured. */
	bool should_measure_locally;
	/* The expected CPU time if the recipe command is a straggler (see build/stragglers.h), or 0. */
	uint32_t straggler_ms;
	/* Whether --cpus was given, and its value in thousandths. */
	bool has_cpu_request;
	uint64_t millicpus;
	/* DSH_HOLDS_CPUS of the queued job that has started dsh, or empty. */
	char parent[64];
	/* The memory to reserve: the larger of --mem and --mem-limit. */
	uint64_t memory_bytes;
	/* --mem-limit in bytes, or 0 for no limit. */
	uint64_t memory_limit;
	/* The number of whole GPUs to reserve (--gpus). */
	uint64_t gpus;
	/*
	 * The minimum memory of each GPU if `gpus` is set (--min-gpu-mem), otherwise the size of a fractional
	 * GPU (--gpu-mem).
	 */
	uint64_t gpu_memory_bytes;
	/* True if the job is queued until a node has the requested resources free. */
	bool should_queue;
	/* True if the job must fail where there is no queue, instead of starting immediately. */
	bool needs_queue;
	/* The longest time in the queue, or 0 for no limit. */
	uint64_t wait_ms;
	/* The maximum number of times to rerun the command after a lost connection (--retry). */
	uint64_t retries;
	/* The command's time limit (--timeout), or 0 for no limit. */
	uint64_t timeout_ms;
	/* The longest outage that the command survives (--lease), or 0 for the agent's default. */
	uint64_t lease_ms;
	enum coherence_mode coherence;
	/* The timeout of the coherence barrier, or 0 for no limit. */
	uint64_t coherence_timeout_ms;
	/* --host and --exclude. Each value is a comma-separated list of node names. */
	struct string_list allowed_nodes;
	struct string_list excluded_nodes;
	/* Paths that the export policy does not protect (--allow). */
	struct string_list allowed_paths;
	/* The values of --localhost, which the agent parses. */
	struct string_list localhost_lists;
	/* Directories that stay node-local instead of being forwarded. */
	struct string_list node_directories;
	/* True if the command uses the remote node's own programs and libraries (--node-system). */
	bool uses_node_system;
	/* True if the command uses only the remote node's own files (--no-mount). */
	bool skips_mount;
	/*
	 * The command that connects to a node, such as ssh (--rsh), as the user typed it. The agent splits it
	 * into arguments.
	 */
	const char *remote_shell;
};

/*
 * Parses dsh's arguments, and returns the options in static storage. Exits after printing --help, --version or
 * a usage error.
 */
const struct options *read_options(int argc, char *argv[]);

#endif
