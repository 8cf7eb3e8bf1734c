#include "options.h"

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	/* An NFS client caches attributes for at most 60 s (acregmax, acdirmax). */
	COHERENCE_MS = 60000,
	/* `--wait=0` takes what is free now, and so allows for the answers. */
	ANSWER_MS = 100,
	COUNT_MAX = 999999,
	/* As many as a node can have for dsh (src/core/wire/gpu-list.ts). */
	GPUS_MAX = 16,
};

#define NOT_GIVEN UINT64_MAX

static struct options given = {.coherence = COHERENCE_NOT_GIVEN, .coherence_ms = NOT_GIVEN};
static bool wants_terminal, wants_no_terminal;
static const char *shell_text;
/* The NODE of --detach=NODE, within its argument. */
static char *keeper;

/* What an option does with its value, and what its target points to. */
enum kind {
	/* To a bool, which becomes true. */
	SWITCH,
	/* To a uint64_t. */
	VERBOSE,
	COUNT,
	COUNT_OR_ZERO,
	GPU_COUNT,
	SIZE,
	DURATION,
	WAIT,
	/* To a struct list. */
	NODES,
	LIST,
	/* To a const char *. */
	TEXT,
	DETACH,
	/* To an enum coherence_wish. */
	COHERENCE,
	HELP,
	VERSION,
};

/* In the order of the help. */
static const struct rule {
	/* 0: it has only a long name. */
	char letter;
	const char *name;
	/* As the help shows it. NULL: the option takes none. In brackets: it may be missing. */
	const char *value;
	const char *help;
	enum kind kind;
	void *target;
} rules[] = {
	{'v', "--verbose", NULL, "print the chosen node; -vv: and why", VERBOSE, &given.verbosity},
	{'H', "--host", " NODE[,NODE...]", "use only these nodes", NODES, &given.only},
	{'x', "--exclude", " NODE[,NODE...]", "use none of these nodes", NODES, &given.excluded},
	{0, "--cpus", " N", "reserve N CPUs (default: 1); with --wait, until the end", COUNT, &given.cpus},
	{0, "--mem", " SIZE", "require so much free memory: 512M, 2G", SIZE, &given.memory_bytes},
	{0, "--mem-limit", " SIZE",
	 "as --mem, and end the command if it takes more", SIZE, &given.memory_limit},
	{0, "--gpus", " N",
	 "wait for N free GPUs of one node, and use only these", GPU_COUNT, &given.gpus},
	{0, "--gpu-mem", " SIZE",
	 "wait for such a part of a GPU: 8G; with --gpus, the size of each", SIZE, &given.gpu_memory_bytes},
	{0, "--wait", "[=TIME]",
	 "wait for free CPUs and memory, at most TIME: 30, 5m, 2h", WAIT, &given.wait_ms},
	{0, "--detach", "[=NODE]",
	 "go on in the background, here or on NODE; print the job's name", DETACH, &keeper},
	{'e', "--rsh", " SHELL", "connect by SHELL (default: $DSH_RSH, else ssh)", TEXT, &given.shell},
	{'n', "--no-stdin", NULL, "read standard input from /dev/null", SWITCH, &given.has_no_input},
	{'t', "--terminal", NULL, "always allocate a terminal", SWITCH, &wants_terminal},
	{'T', "--no-terminal", NULL, "never allocate a terminal", SWITCH, &wants_no_terminal},
	{0, "--timeout", " DURATION",
	 "end the command after 5, 1.5, 2m or 1h", DURATION, &given.timeout_ms},
	{0, "--wait-output", NULL,
	 "wait until every process has closed the output, as ssh does", SWITCH, &given.keeps_output},
	{0, "--sh", " TEXT", "run /bin/sh -c TEXT; arguments become $1, $2...", TEXT, &shell_text},
	{0, "--require-cluster", NULL,
	 "fail without a dshd, instead of running here", SWITCH, &given.requires_cluster},
	{0, "--or-here", NULL, "run here instead of failing if there is no place", SWITCH, &given.may_run_here},
	{0, "--retry", " N",
	 "run again up to N times if the connection is lost", COUNT_OR_ZERO, &given.retries},
	{0, "--coherence", " WHEN",
	 "wait until files match: auto (on network file systems), on, off", COHERENCE, &given.coherence},
	{0, "--coherence-timeout", " DURATION",
	 "wait at most so long for files (default: 60); 0: no limit", DURATION, &given.coherence_ms},
	{0, "--node-dir", " DIR",
	 "use each node's own DIR, such as /scratch ($DSH_NODE_DIRS)", LIST, &given.node_directories},
	{0, "--node-system", NULL, "use each node's own programs ($DSH_NODE_SYSTEM)", SWITCH, &given.uses_node_system},
	{'q', "--quiet", NULL, "print errors, but no notices", SWITCH, &given.is_quiet},
	{0, "--help", NULL, "print this help", HELP, NULL},
	{0, "--version", NULL, "print the version", VERSION, NULL},
};

enum {
	RULE_COUNT = sizeof rules / sizeof rules[0],
	/* getopt_long(3) returns the letter of a short option, and for a long one its place after this. */
	FIRST_LONG = 256,
	FORM_COLUMNS = 28,
};

static _Noreturn void print_help(void)
{
	printf("Usage: dsh [OPTION...] COMMAND [ARGUMENT...]\n"
	       "Run COMMAND on the least busy machine of the cluster, as if it ran here. Try: dsh -v hostname\n\n");
	for (const struct rule *rule = rules; rule < rules + RULE_COUNT; rule += 1) {
		char form[FORM_COLUMNS + 1];
		snprintf(form, sizeof form, "%s%s", rule->name, rule->value != NULL ? rule->value : "");
		if (rule->letter != 0)
			printf("  -%c, %-*s  %s\n", rule->letter, FORM_COLUMNS, form, rule->help);
		else
			printf("      %-*s  %s\n", FORM_COLUMNS, form, rule->help);
	}
	printf("\nOptions end at COMMAND: dsh make -j8 passes -j8 to make. To make a cluster: dshctl up HOST...\n"
	       "Exit status: that of COMMAND, or 122 files out of date, 123 connection lost, 124 timeout, 125 not\n"
	       "started, 126 not executable, 127 not found.\n");
	exit(0);
}

/* `code` is what getopt_long(3) returns. Returns NULL if there is no such option. */
static const struct rule *find_rule(int code)
{
	if (code >= FIRST_LONG)
		return &rules[code - FIRST_LONG];
	for (const struct rule *rule = rules; rule < rules + RULE_COUNT; rule += 1)
		if (rule->letter == code && code != 0)
			return rule;
	return NULL;
}

static void set_option(const struct rule *rule, const char *value)
{
	const char *name = rule->name;
	uint64_t *number = rule->target;
	switch (rule->kind) {
	case SWITCH:
		*(bool *)rule->target = true;
		break;
	case VERBOSE:
		*number += *number < 2 ? 1 : 0;
		break;
	case COUNT:
		*number = read_count(name, value, 1, COUNT_MAX);
		break;
	case COUNT_OR_ZERO:
		*number = read_count(name, value, 0, COUNT_MAX);
		break;
	case GPU_COUNT:
		*number = read_count(name, value, 1, GPUS_MAX);
		break;
	case SIZE:
		*number = read_size(name, value);
		break;
	case DURATION:
		*number = read_duration(name, value);
		break;
	case WAIT:
		given.waits = true;
		*number = value == NULL || *value == '\0' ? 0 : read_duration(name, value);
		if (value != NULL && *value != '\0' && *number < ANSWER_MS)
			*number = ANSWER_MS;
		break;
	case NODES:
		read_nodes(name, value, rule->target);
		break;
	case LIST:
		list_add(rule->target, value);
		break;
	case DETACH:
		given.is_detached = true;
		/* Falls through. */
	case TEXT:
		*(const char **)rule->target = value;
		break;
	case COHERENCE:
		given.coherence = read_coherence(name, value);
		break;
	case HELP:
		print_help();
	case VERSION:
		printf("dsh %s\n", DSH_VERSION);
		exit(0);
	}
}

/* Ends dsh with a message about what getopt_long(3) does not accept. `word` is what it has read last. */
static _Noreturn void refuse_option(int result, const char *word)
{
	static const char *const classic[] = {"--best", "--daemon", "--one-shot", "--rank"};
	const struct rule *rule = find_rule(optopt);
	if (rule != NULL && result == ':')
		refuse("option %s needs a value: %s%s", rule->name, rule->name, rule->value);
	if (rule != NULL)
		refuse("option %s takes no value; see dsh --help", rule->name);
	if (optopt != 0)
		refuse("unknown option -%c; see dsh --help", optopt);
	size_t length = strcspn(word, "=");
	for (size_t i = 0; i < sizeof classic / sizeof classic[0]; i += 1)
		if (strlen(classic[i]) == length && memcmp(word, classic[i], length) == 0)
			refuse("unknown option %s; dsh-classic has it", classic[i]);
	refuse("unknown option %.*s; see dsh --help", (int)length, word);
}

/* Options end at the first argument that is not one. Returns the arguments from there on. */
static char **read_arguments(int count, char *words[])
{
	char letters[2 + 2 * RULE_COUNT + 1] = "+:";
	struct option names[RULE_COUNT + 1] = {0};
	size_t length = strlen(letters);
	for (int i = 0; i < RULE_COUNT; i += 1) {
		const char *value = rules[i].value;
		names[i].name = rules[i].name + 2;
		names[i].val = FIRST_LONG + i;
		if (value != NULL)
			names[i].has_arg = *value == '[' ? optional_argument : required_argument;
		if (rules[i].letter == 0)
			continue;
		letters[length++] = rules[i].letter;
		if (value != NULL)
			letters[length++] = ':';
	}
	int result;
	while ((result = getopt_long(count, words, letters, names, NULL)) != -1) {
		const struct rule *rule = find_rule(result);
		if (rule == NULL)
			refuse_option(result, words[optind - 1]);
		set_option(rule, optarg);
	}
	return words + optind;
}

/* Variables and defaults say what the options leave open. */
static void complete_options(void)
{
	const char *shell = read_variable("DSH_RSH");
	const char *coherence = read_variable("DSH_COHERENCE");
	const char *timeout = read_variable("DSH_COHERENCE_TIMEOUT");
	if (given.shell == NULL)
		given.shell = shell != NULL ? shell : "ssh";
	if (given.coherence == COHERENCE_NOT_GIVEN)
		given.coherence = read_coherence("DSH_COHERENCE", coherence != NULL ? coherence : "auto");
	given.uses_node_system |= read_variable("DSH_NODE_SYSTEM") != NULL;
	if (given.coherence_ms == NOT_GIVEN)
		given.coherence_ms = timeout != NULL ? read_duration("DSH_COHERENCE_TIMEOUT", timeout)
		                                     : COHERENCE_MS;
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
	if (wants_terminal && wants_no_terminal)
		refuse("-t and -T contradict each other; leave one out");
	if (given.is_detached && wants_terminal)
		refuse("--detach: a job has no terminal; leave out -t");
	if (given.may_run_here && (needs_gpu() || given.is_detached || given.requires_cluster))
		refuse("--or-here does not go with GPUs, --detach or --require-cluster");
	bool has_none = wants_no_terminal || given.is_detached;
	given.terminal = wants_terminal ? TERMINAL_ALWAYS : has_none ? TERMINAL_NEVER : TERMINAL_AUTO;
	given.has_no_input |= given.is_detached;
	given.waits |= needs_gpu();
}

/* A command inside one that holds CPUs uses those. It would wait for them for ever. */
static void plan_cpus(void)
{
	static const char inside[] = "DSH_HOLDS_CPUS";
	if (given.is_detached)
		unsetenv(inside);
	given.waits &= needs_gpu() || read_variable(inside) == NULL;
	given.holds_cpus = given.waits && given.cpus > 0 && !needs_gpu();
	if (given.holds_cpus)
		setenv(inside, "1", true);
	given.cpus = given.cpus > 0 ? given.cpus : 1;
}

const struct options *read_options(int count, char *words[])
{
	char **rest = read_arguments(count, words);
	given.command = shell_text == NULL ? rest : shell_command(shell_text, rest);
	complete_options();
	combine_options();
	if (keeper != NULL)
		return hand_over(&given, words, keeper);
	plan_cpus();
	return &given;
}
