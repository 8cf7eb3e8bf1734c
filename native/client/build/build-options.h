/* The command lines of dsh-make and dsh-build. */
#ifndef DSH_BUILD_OPTIONS_H
#define DSH_BUILD_OPTIONS_H

#include <stdbool.h>

/* The options of a build. */
struct build_options {
	/* The program's name: `dsh-make` or `dsh-build`. */
	const char *name;
	/* The build tool and its arguments. */
	char **command;
	/* The value of --dsh-trace, or NULL. */
	const char *trace_path;
	/* True if the arguments or MAKEFLAGS set the number of jobs, or if nothing is to be built. */
	bool has_job_count;
};

/*
 * Separates dsh's options from the build tool's, in place. Adds --dsh-exclude to DSH_EXCLUDE. Exits after printing
 * the help or a usage error.
 */
struct build_options read_build_options(const char *name, char *argv[]);

#endif
