#include "options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "diagnostic.h"
#include "hints.h"
#include "option-parser.h"

enum {
	/* An NFS client caches attributes for at most 60 s (acregmax, acdirmax). */
	COHERENCE_MS = 60000,
	/* `--wait=0` takes what is free now, and so allows for the answers. */
	ANSWER_MS = 100,
	COUNT_MAX = 999999,
	/* As many as a node can have for dsh (src/core/wire/gpu-list.ts). */
	GPUS_MAX = 16,
};

static struct options given;
static bool is_given[OPTION_COUNT];
static const char *shell_text;
/* The NODE of --detach=NODE, within its argument. */
static char *keeper;

/* Options that cannot be combined, and what to do about it. */
static const struct conflict {
	enum option_id first, second;
	const char *fix;
} conflicts[] = {
	{OPTION_TERMINAL, OPTION_NO_TERMINAL, "remove one"},
	{OPTION_DETACH, OPTION_TERMINAL, "a detached job has no terminal"},
	{OPTION_CPUS, OPTION_LOAD, "remove one"},
	{OPTION_GPUS, OPTION_GPU_MEM, "to choose whole GPUs by size, use --min-gpu-mem"},
	{OPTION_MIN_GPU_MEM, OPTION_GPU_MEM, "either take whole GPUs or share one"},
};

static enum coherence_wish read_coherence(const char *name, const char *text)
{
	/* In the order of the choices. */
	static const enum coherence_wish modes[] = {COHERENCE_AUTO, COHERENCE_ON, COHERENCE_OFF};
	return modes[read_choice(name, text, option_table[OPTION_COHERENCE].choices)];
}

/* Returns 0 for no limit. */
static uint64_t read_wait_ms(const char *name, const char *text)
{
	if (text == NULL)
		return 0;
	uint64_t ms = read_duration(name, text);
	return ms < ANSWER_MS ? ANSWER_MS : ms;
}

static _Noreturn void print_and_exit(const char *text)
{
	exit(fputs(text, stdout) < 0 || fflush(stdout) != 0 ? EXIT_NOT_STARTED : 0);
}

/* Stores an option's value. -Wswitch reports an option that is in the table but missing here. */
static void set_option(enum option_id id, char *value)
{
	const char *name = option_table[id].name;
	is_given[id] = true;
	/* clang-format off */
	switch (id) {
	case OPTION_HOST:              read_nodes(name, value, &given.only); break;
	case OPTION_EXCLUDE:           read_nodes(name, value, &given.excluded); break;
	case OPTION_WAIT:              given.wait_ms = read_wait_ms(name, value); break;
	case OPTION_RSH:               given.shell = value; break;
	case OPTION_CPUS:
	case OPTION_LOAD:              given.cpus = read_count(name, value, 1, COUNT_MAX); break;
	case OPTION_MEM:               given.memory_bytes = read_size(name, value); break;
	case OPTION_MEM_LIMIT:         given.memory_limit = read_size(name, value); break;
	case OPTION_GPUS:              given.gpus = read_count(name, value, 1, GPUS_MAX); break;
	case OPTION_MIN_GPU_MEM:
	case OPTION_GPU_MEM:           given.gpu_memory_bytes = read_size(name, value); break;
	case OPTION_SH:                shell_text = value; break;
	case OPTION_DETACH:            keeper = value; given.is_detached = true; break;
	case OPTION_TIMEOUT:           given.timeout_ms = read_duration(name, value); break;
	case OPTION_RETRY:             given.retries = read_count(name, value, 0, COUNT_MAX); break;
	case OPTION_NO_STDIN:          given.has_no_input = true; break;
	case OPTION_TERMINAL:          given.terminal = TERMINAL_ALWAYS; break;
	case OPTION_NO_TERMINAL:       given.terminal = TERMINAL_NEVER; break;
	case OPTION_UNTIL_EOF:         given.keeps_output = true; break;
	case OPTION_VERBOSE:           given.verbosity += given.verbosity < 2 ? 1 : 0; break;
	case OPTION_QUIET:             given.is_quiet = true; break;
	case OPTION_NODE_DIR:          list_add(&given.node_directories, value); break;
	case OPTION_NODE_SYSTEM:       given.uses_node_system = true; break;
	case OPTION_COHERENCE:         given.coherence = read_coherence(name, value); break;
	case OPTION_COHERENCE_TIMEOUT: given.coherence_ms = read_duration(name, value); break;
	case OPTION_HELP:              print_and_exit(HELP_TEXT);
	case OPTION_VERSION:           print_and_exit("dsh " DSH_VERSION "\n");
	case OPTION_FALLBACK:
		read_choice(name, value, option_table[id].choices);
		given.may_run_here = strcmp(value, "local") == 0;
		given.requires_cluster = !given.may_run_here;
		break;
	}
	/* clang-format on */
}

/* Variables and defaults say what the options leave open. */
static void complete_options(void)
{
	const char *shell = read_variable("DSH_RSH");
	const char *coherence = read_variable("DSH_COHERENCE");
	const char *timeout = read_variable("DSH_COHERENCE_TIMEOUT");
	if (given.shell == NULL)
		given.shell = shell != NULL ? shell : "ssh";
	if (!is_given[OPTION_COHERENCE])
		given.coherence = read_coherence("DSH_COHERENCE", coherence != NULL ? coherence : "auto");
	given.uses_node_system |= read_variable("DSH_NODE_SYSTEM") != NULL;
	if (!is_given[OPTION_COHERENCE_TIMEOUT])
		given.coherence_ms =
			timeout != NULL ? read_duration("DSH_COHERENCE_TIMEOUT", timeout) : COHERENCE_MS;
}

static bool needs_gpu(void)
{
	return given.gpus > 0 || given.gpu_memory_bytes > 0;
}

/* Ends dsh if options contradict each other. */
static void combine_options(void)
{
	if (given.command[0] == NULL)
		refuse("no command was given; try dsh -v hostname, or see dsh --help");
	for (size_t i = 0; i < sizeof conflicts / sizeof conflicts[0]; i += 1) {
		const struct conflict *conflict = &conflicts[i];
		if (is_given[conflict->first] && is_given[conflict->second])
			refuse("%s cannot be used with %s; %s", option_table[conflict->first].name,
			       option_table[conflict->second].name, conflict->fix);
	}
	if (is_given[OPTION_GPU_MEM] && given.gpu_memory_bytes == 0)
		refuse("--gpu-mem 0: expected the size of the share, such as 8G");
	if (is_given[OPTION_MIN_GPU_MEM] && given.gpus == 0)
		given.gpus = 1;
	if (given.may_run_here && (needs_gpu() || given.is_detached))
		refuse("--fallback=local cannot be used with GPUs or --detach; remove it");
	if (given.is_detached) {
		given.terminal = TERMINAL_NEVER;
		given.has_no_input = true;
	}
	given.waits = is_given[OPTION_WAIT] || needs_gpu();
}

/* A command inside one that holds CPUs uses those. It would wait for them for ever. */
static void plan_cpus(void)
{
	static const char inside[] = "DSH_HOLDS_CPUS";
	if (given.is_detached)
		unsetenv(inside);
	given.waits &= needs_gpu() || read_variable(inside) == NULL;
	given.holds_cpus = is_given[OPTION_CPUS];
	if (given.holds_cpus)
		setenv(inside, "1", true);
	given.cpus = given.cpus > 0 ? given.cpus : 1;
}

const struct options *read_options(int count, char *words[])
{
	char **rest = parse_options(count, words, set_option);
	if (shell_text == NULL && rest[0] != NULL && rest > words + 1)
		refuse_separated_value(rest[-1], rest[0]);
	given.command = shell_text == NULL ? rest : shell_command(shell_text, rest);
	complete_options();
	combine_options();
	if (keeper != NULL)
		return hand_over(&given, words, keeper);
	plan_cpus();
	return &given;
}
