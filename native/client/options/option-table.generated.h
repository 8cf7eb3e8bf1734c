/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_OPTION_TABLE_H
#define DSH_OPTION_TABLE_H

#include <getopt.h>
#include <stddef.h>

enum option_id {
	OPTION_HOST,
	OPTION_EXCLUDE,
	OPTION_WAIT,
	OPTION_FALLBACK,
	OPTION_RSH,
	OPTION_CPUS,
	OPTION_MEM,
	OPTION_MEM_LIMIT,
	OPTION_GPUS,
	OPTION_MIN_GPU_MEM,
	OPTION_GPU_MEM,
	OPTION_SH,
	OPTION_TIMEOUT,
	OPTION_LEASE,
	OPTION_RETRY,
	OPTION_DETACH,
	OPTION_INCLUDE,
	OPTION_NAME,
	OPTION_ARRAY,
	OPTION_AFTER,
	OPTION_NO_STDIN,
	OPTION_TERMINAL,
	OPTION_NO_TERMINAL,
	OPTION_VERBOSE,
	OPTION_QUIET,
	OPTION_SYNC,
	OPTION_ALLOW,
	OPTION_LOCALHOST,
	OPTION_NODE_DIR,
	OPTION_NODE_SYSTEM,
	OPTION_NO_MOUNT,
	OPTION_COHERENCE,
	OPTION_COHERENCE_TIMEOUT,
	OPTION_HELP,
	OPTION_VERSION,
};

enum { OPTION_COUNT = 35 };

static const struct option_spec {
	/* The short option, or 0 if there is none. */
	char letter;
	const char *name;
	int has_arg;
	const char *placeholder;
	/* The NULL-terminated list of valid values, or NULL if the value is not an enumeration. */
	const char *const *choices;
} option_table[OPTION_COUNT] = {
	[OPTION_HOST] = {'H', "--host", required_argument, "NODE,...", NULL},
	[OPTION_EXCLUDE] = {'x', "--exclude", required_argument, "NODE,...", NULL},
	[OPTION_WAIT] = {0, "--wait", optional_argument, "DURATION", NULL},
	[OPTION_FALLBACK] = {0, "--fallback", required_argument, "MODE", (const char *const[]){"local", "fail", NULL}},
	[OPTION_RSH] = {'e', "--rsh", required_argument, "SHELL", NULL},
	[OPTION_CPUS] = {0, "--cpus", required_argument, "N", NULL},
	[OPTION_MEM] = {0, "--mem", required_argument, "SIZE", NULL},
	[OPTION_MEM_LIMIT] = {0, "--mem-limit", required_argument, "SIZE", NULL},
	[OPTION_GPUS] = {0, "--gpus", required_argument, "N", NULL},
	[OPTION_MIN_GPU_MEM] = {0, "--min-gpu-mem", required_argument, "SIZE", NULL},
	[OPTION_GPU_MEM] = {0, "--gpu-mem", required_argument, "SIZE", NULL},
	[OPTION_SH] = {0, "--sh", required_argument, "SCRIPT", NULL},
	[OPTION_TIMEOUT] = {0, "--timeout", required_argument, "DURATION", NULL},
	[OPTION_LEASE] = {0, "--lease", required_argument, "DURATION", NULL},
	[OPTION_RETRY] = {0, "--retry", required_argument, "N", NULL},
	[OPTION_DETACH] = {0, "--detach", optional_argument, "NODE", NULL},
	[OPTION_INCLUDE] = {0, "--include", required_argument, "PATH", NULL},
	[OPTION_NAME] = {0, "--name", required_argument, "NAME", NULL},
	[OPTION_ARRAY] = {0, "--array", required_argument, "INDICES", NULL},
	[OPTION_AFTER] = {0, "--after", required_argument, "JOB,...", NULL},
	[OPTION_NO_STDIN] = {'n', "--no-stdin", no_argument, NULL, NULL},
	[OPTION_TERMINAL] = {'t', "--terminal", no_argument, NULL, NULL},
	[OPTION_NO_TERMINAL] = {'T', "--no-terminal", no_argument, NULL, NULL},
	[OPTION_VERBOSE] = {'v', "--verbose", no_argument, NULL, NULL},
	[OPTION_QUIET] = {'q', "--quiet", no_argument, NULL, NULL},
	[OPTION_SYNC] = {0, "--sync", no_argument, NULL, NULL},
	[OPTION_ALLOW] = {0, "--allow", required_argument, "PATH", NULL},
	[OPTION_LOCALHOST] = {0, "--localhost", required_argument, "LIST", NULL},
	[OPTION_NODE_DIR] = {0, "--node-dir", required_argument, "DIR", NULL},
	[OPTION_NODE_SYSTEM] = {0, "--node-system", no_argument, NULL, NULL},
	[OPTION_NO_MOUNT] = {0, "--no-mount", no_argument, NULL, NULL},
	[OPTION_COHERENCE] = {0, "--coherence", required_argument, "WHEN", (const char *const[]){"auto", "on", "off", NULL}},
	[OPTION_COHERENCE_TIMEOUT] = {0, "--coherence-timeout", required_argument, "DURATION", NULL},
	[OPTION_HELP] = {'h', "--help", no_argument, NULL, NULL},
	[OPTION_VERSION] = {0, "--version", no_argument, NULL, NULL},
};

#endif
