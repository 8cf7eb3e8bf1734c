/*
 * The parsed options of dsh. To add an option, define it in src/cli/programs/dsh.ts, and store its value in
 * options.c. It needs a member in struct options only if the client itself acts on it.
 */
#ifndef DSH_OPTIONS_H
#define DSH_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "buffer.h"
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
 * of the command's files. The order is that of the choices of --coherence.
 */
enum coherence_mode {
	/* The barrier is used only if the command's directory is on a network filesystem. */
	COHERENCE_AUTO,
	COHERENCE_ON,
	COHERENCE_OFF,
};

/* The options of one invocation, with environment variables and defaults applied. */
struct options {
	/* The command to run: at least one argument, then NULL. */
	char **command;
	uint64_t verbosity;
	bool is_quiet;
	/* True if the command reads /dev/null instead of dsh's stdin (--no-stdin). */
	bool has_null_stdin;
	enum terminal_mode terminal;
	/* True if the command must fail rather than run locally where a sandbox forbids the agent. */
	bool needs_cluster;
	/* True if the client submits a detached job, or runs one for its supervisor. */
	bool is_detached;
	/* The NODE of --detach=NODE, or NULL. */
	char *detach_node;
	/* True if srun has started dsh. */
	bool is_slurm_step;
	/* True if the command runs locally when it cannot be placed (--fallback=local). */
	bool allows_local_fallback;
	/* True if the command runs in a copy of the project, from which the agent fetches its results (--sync). */
	bool syncs_project;
	/* True if the client runs a recipe command (see build/recipe-client.h). */
	bool is_recipe;
	/* True if the recipe command runs locally so that its cost can be measured. */
	bool should_measure_locally;
	/* The command's memory limit in bytes (--mem-limit), or 0 for no limit. */
	uint64_t memory_limit;
	/* True if the job is queued until a node has the requested resources free. */
	bool should_queue;
	/* The maximum number of times to rerun the command after a lost connection (--retry). */
	uint64_t retries;
	/* The command's time limit (--timeout), or 0 for no limit. */
	uint64_t timeout_ms;
	/* The time between SIGTERM and SIGKILL (DSH_GRACE). */
	uint64_t grace_ms;
	enum coherence_mode coherence;
	/* The timeout of the coherence barrier, or 0 for no limit. */
	uint64_t coherence_timeout_ms;
	/* The options that the agent acts on, as fields of REQUEST (src/core/wire/request.ts). */
	struct buffer fields;
};

/*
 * Parses dsh's arguments, and returns the options in static storage. Exits after printing --help, --version or
 * a usage error.
 */
struct options *read_options(int argc, char *argv[]);

#endif
