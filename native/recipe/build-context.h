/*
 * The build context: what the processes of one build pass on to each other. It travels in the environment variable
 * DSH_BUILD_CONTEXT, beside LD_PRELOAD for the build hook. Each process removes both on startup, and adds them only for a
 * child that will do the same, so no Makefile or recipe sees them.
 */
#ifndef DSH_BUILD_CONTEXT_H
#define DSH_BUILD_CONTEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The starts of the two variables. */
#define CONTEXT_PREFIX "DSH_BUILD_CONTEXT="
#define PRELOAD_PREFIX "LD_PRELOAD="
/* The argv[0] that makes the client run a recipe command. */
#define RECIPE_CLIENT_NAME "dsh-recipe"
/* The option in which the wrappers in bin/ pass the name dsh-make or dsh-build. */
#define BUILD_NAME_OPTION "--dsh-name="

/* The context. Its strings contain no newline. */
struct build_context {
	/* A hash of the outermost build tool's directory, or 0 until that tool has started a command. */
	uint64_t project;
	/* The history key of the recipe command that this process is part of, or 0. */
	uint64_t enclosing_recipe;
	/* True if a trace is being recorded, so that short commands must be timed too. */
	bool is_traced;
	/* The descriptor of ninja's stderr, which is positive only if the recipe client's parent is ninja. */
	int ninja_stderr;
	const char *client_path, *hook_path, *history_path;
	/* The path of the build log, or empty if nothing reads it. */
	const char *log_path;
	/*
	 * The variable `TMP=DIRECTORY` in a remote command, where only `hook_path` applies besides. Otherwise
	 * empty.
	 */
	const char *temporary_variable;
};

/* Moves the context out of this process's environment, and restores LD_PRELOAD. Returns false if there is none. */
bool take_build_context(struct build_context *context);
/* Returns the number of pointers that add_build_context needs as storage. */
size_t measure_build_environment(const struct build_context *context, char *const environment[]);
/* Returns a copy of `environment` in `storage`, with the context and optionally with the build hook. */
char **add_build_context(const struct build_context *context, bool has_hook, char *const environment[],
                         char **storage);
/*
 * Returns the environment for a remote program at `path`: with TMP for a compiler, with the build hook for a program
 * that may start one, and otherwise unchanged, because any other program might leave a file in $TMP for
 * a later command. `storage` is as for add_build_context.
 */
char **make_remote_environment(const struct build_context *context, const char *path, char *const argv[],
                               char *const environment[], char **storage);
/* Returns the value of a variable, or NULL. `prefix` is its name followed by `=`. */
const char *find_variable(char *const environment[], const char *prefix);

#endif
