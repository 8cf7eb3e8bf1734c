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
	OPTION_NAME,
	OPTION_ARRAY,
	OPTION_AFTER,
	OPTION_NO_STDIN,
	OPTION_TERMINAL,
	OPTION_NO_TERMINAL,
	OPTION_UNTIL_EOF,
	OPTION_VERBOSE,
	OPTION_QUIET,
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

enum { OPTION_COUNT = 34 };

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
	[OPTION_NAME] = {0, "--name", required_argument, "NAME", NULL},
	[OPTION_ARRAY] = {0, "--array", required_argument, "INDICES", NULL},
	[OPTION_AFTER] = {0, "--after", required_argument, "JOB,...", NULL},
	[OPTION_NO_STDIN] = {'n', "--no-stdin", no_argument, NULL, NULL},
	[OPTION_TERMINAL] = {'t', "--terminal", no_argument, NULL, NULL},
	[OPTION_NO_TERMINAL] = {'T', "--no-terminal", no_argument, NULL, NULL},
	[OPTION_UNTIL_EOF] = {0, "--until-eof", no_argument, NULL, NULL},
	[OPTION_VERBOSE] = {'v', "--verbose", no_argument, NULL, NULL},
	[OPTION_QUIET] = {'q', "--quiet", no_argument, NULL, NULL},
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

#define HELP_TEXT \
	"Usage: dsh [options] <COMMAND> [ARGUMENT...]\n" \
	"\n" \
	"Run COMMAND on the least loaded node of the cluster, as if it ran locally.\n" \
	"Arguments after COMMAND are passed to it. Use dshctl to create and inspect a\n" \
	"cluster.\n" \
	"\n" \
	"Placement:\n" \
	"  -H, --host <NODE,...>       use only these nodes, or any ssh destination\n" \
	"  -x, --exclude <NODE,...>    never use these nodes\n" \
	"      --wait[=DURATION]       queue until the resources are free, but no longer\n" \
	"                              than DURATION\n" \
	"      --fallback <MODE>       what to do if the cluster cannot run the command:\n" \
	"                              run it locally, or fail (choices: \"local\", \"fail\")\n" \
	"  -e, --rsh <SHELL>           connect with SHELL (default: $DSH_RSH, or ssh)\n" \
	"\n" \
	"Resources:\n" \
	"      --cpus <N>              queue for N CPUs, such as 4 or 0.5 (default for a\n" \
	"                              queued job: 1)\n" \
	"      --mem <SIZE>            queue for SIZE of free memory, such as 512M or\n" \
	"                              1.5G\n" \
	"      --mem-limit <SIZE>      queue for SIZE of memory, and kill the command if\n" \
	"                              it uses more\n" \
	"      --gpus <N>              queue for N whole GPUs on one node\n" \
	"      --min-gpu-mem <SIZE>    queue for whole GPUs that have at least SIZE of\n" \
	"                              memory\n" \
	"      --gpu-mem <SIZE>        queue for SIZE of GPU memory, sharing the GPU with\n" \
	"                              other jobs\n" \
	"\n" \
	"Execution:\n" \
	"      --sh <SCRIPT>           run SCRIPT with /bin/sh; arguments become $1, $2\n" \
	"                              and so on\n" \
	"      --timeout <DURATION>    kill the command after DURATION, such as 30, 1.5,\n" \
	"                              2m or 1h\n" \
	"      --lease <DURATION>      let the command survive an outage of up to\n" \
	"                              DURATION (default: $DSH_LEASE, or 24h)\n" \
	"      --retry <N>             retry up to N times if the command is lost\n" \
	"\n" \
	"Detached jobs:\n" \
	"      --detach[=NODE]         run in the background and print the job ID; if\n" \
	"                              NODE is given, that node submits and supervises\n" \
	"                              the job, which may still run anywhere\n" \
	"      --name <NAME>           show NAME instead of the command in job lists\n" \
	"      --array <INDICES>       run one task for each of INDICES, such as 1-100 or\n" \
	"                              0-90:10,95; with %N appended, at most N at a time\n" \
	"      --after <JOB,...>       start only after these jobs have succeeded\n" \
	"\n" \
	"Input and output:\n" \
	"  -n, --no-stdin              read standard input from /dev/null\n" \
	"  -t, --terminal              always allocate a terminal\n" \
	"  -T, --no-terminal           never allocate a terminal\n" \
	"      --until-eof             also wait for background processes that still hold\n" \
	"                              the command's stdout or stderr open\n" \
	"  -v, --verbose               print the chosen node; -vv also prints why\n" \
	"  -q, --quiet                 print errors, but no notices\n" \
	"\n" \
	"Files and sockets:\n" \
	"      --allow <PATH>          let the remote node read and change a protected\n" \
	"                              PATH\n" \
	"      --localhost <LIST>      allow more local ports and sockets, or use the\n" \
	"                              node's\n" \
	"      --node-dir <DIR>        use the remote node's own DIR, such as /scratch\n" \
	"      --node-system           use the remote node's own programs and libraries\n" \
	"      --no-mount              run on the node's own filesystem, without your\n" \
	"                              files\n" \
	"      --coherence <WHEN>      wait until the local and the remote node see the\n" \
	"                              same versions of files on a network filesystem\n" \
	"                              such as NFS (choices: \"auto\", \"on\", \"off\")\n" \
	"      --coherence-timeout <DURATION>\n" \
	"                              time limit for --coherence (default: 60s)\n" \
	"\n" \
	"Options:\n" \
	"  -h, --help                  print this help\n" \
	"      --version               print the version\n" \
	"\n" \
	"Exit status:\n" \
	"  The status of COMMAND, or one of these: 122 (files out of date),\n" \
	"  123 (command lost), 124 (timeout), 125 (not started),\n" \
	"  126 (not executable), 127 (not found).\n" \
	"\n" \
	"Examples:\n" \
	"  # Show which node runs a command\n" \
	"  dsh -v hostname\n" \
	"\n" \
	"  # Run on any ssh host, with your files\n" \
	"  dsh -H h2 make -j8\n" \
	"\n" \
	"  # Queue for a GPU in the background\n" \
	"  dsh --detach --gpus 1 python train.py\n"

#endif
