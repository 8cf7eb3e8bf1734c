/* Parses the options that start with --dsh-, a prefix that no build tool uses. */
#include "build-options.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "diagnostic.h"
#include "environment.h"
#include "options/help.h"
#include "options/hints.h"
#include "options/option-values.h"

static bool is_help(const char *argument)
{
	return strcmp(argument, "--help") == 0 || strcmp(argument, "-h") == 0;
}

/* Returns what follows `prefix` in `text`, or NULL. */
static const char *skip_prefix(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* Refuses a name that is no node. In a detached job, the node may have left since the submission. */
static void check_node_names(const char *nodes)
{
	const char *problem = find_hint("unknown-node", (char *[]){(char *)nodes, NULL});
	if (problem == NULL)
		return;
	if (getenv_nonempty("DSH_JOB_ID") == NULL)
		usage_error("--dsh-exclude: %s", problem);
	print_diagnostic("--dsh-exclude: %s", problem);
}

static void exclude_nodes(const char *nodes)
{
	const char *others = getenv_nonempty("DSH_EXCLUDE");
	check_nodes("--dsh-exclude", nodes);
	check_node_names(nodes);
	char all[strlen(nodes) + (others != NULL ? strlen(others) : 0) + 2];
	snprintf(all, sizeof all, "%s%s%s", nodes, others != NULL ? "," : "", others != NULL ? others : "");
	setenv("DSH_EXCLUDE", all, true);
}

static void set_option(struct build_options *options, const char *argument)
{
	const char *nodes = skip_prefix(argument, "--dsh-exclude="),
		   *trace = skip_prefix(argument, "--dsh-trace=");
	if (nodes != NULL)
		exclude_nodes(nodes);
	else if (trace != NULL && trace[0] != '\0')
		options->trace_path = trace;
	else
		usage_error("%s: expected --dsh-exclude=NODES or --dsh-trace=FILE", argument);
}

static bool makes_hint_pointless(const char *argument)
{
	static const char *const prefixes[] = {"--jobs",    "--parallel", "--version",
	                                       "--dry-run", "--question", NULL};
	if (has_any_prefix(argument, prefixes))
		return true;
	/* The letters before it must be options that take no value. */
	return argument[0] == '-' && strspn(argument + 1 + strspn(argument + 1, "BdeiksrRw"), "jJnqv") > 0;
}

static void check_command(const char *program)
{
	if (program != NULL && is_help(program))
		print_help("dsh-build");
	if (program != NULL && strcmp(program, "--version") == 0)
		print_version("dsh-build");
	if (program == NULL || program[0] == '-')
		usage_error("expected a build command, as in dsh-build ninja -j100; see dsh-build --help");
}

struct build_options read_build_options(const char *name, char *argv[])
{
	const char *flags = getenv("MAKEFLAGS");
	struct build_options options = {name, argv,
	                                .has_job_count = flags != NULL && strchr(flags, 'j') != NULL};
	bool is_make = strcmp(name, "dsh-make") == 0, has_options_ended = false;
	char **end = argv;
	if (is_make)
		*end++ = "make";
	for (char **next = argv + 1; *next != NULL; next += 1) {
		has_options_ended |= strcmp(*next, "--") == 0;
		options.has_job_count |= makes_hint_pointless(*next);
		if (!has_options_ended && is_make && is_help(*next))
			print_help(name);
		if (!has_options_ended && (is_make || end == argv) && strcmp(*next, "--sync") == 0)
			usage_error(
				"--sync cannot spread a build over nodes; to build on one, run dsh --sync %s",
				is_make ? "make" : "COMMAND");
		if (!has_options_ended && skip_prefix(*next, "--dsh-") != NULL)
			set_option(&options, *next);
		else if (end != argv || strcmp(*next, "--") != 0)
			*end++ = *next;
	}
	*end = NULL;
	check_command(argv[0]);
	return options;
}
