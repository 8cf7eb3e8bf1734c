/*
 * Creates the build context, and executes the build tool. If there is a status line or a trace to produce, a parent
 * process stays behind (supervisor.h).
 */
#include "run-build.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/agent-socket.h"
#include "build-options.h"
#include "constants.generated.h"
#include "diagnostic.h"
#include "installation.h"
#include "local/run-local.h"
#include "path-search.h"
#include "private-directory.h"
#include "program.h"
#include "recipe-client.h"
#include "recipe/command-words.h"
#include "recipe/history-table.h"
#include "recipe/programs.h"
#include "recipe/signature.h"
#include "supervisor.h"

/*
 * Writes a path of the build hook that LD_PRELOAD can hold, or returns false. LD_PRELOAD cannot quote its
 * separators, so a path that has one is replaced by a link beside the history.
 */
static bool find_hook(const struct history *history, char path[PATH_MAX])
{
	char target[PATH_MAX];
	if (!build_installed_path(1, "dsh-hook.so", path))
		return false;
	if (strpbrk(path, " :$") != NULL) {
		memcpy(target, path, sizeof target);
		snprintf(path, PATH_MAX, "%s.%" PRIx64 ".so", history->path, hash_text(target));
		if (symlink(target, path) < 0 && errno != EEXIST)
			return false;
	}
	return strpbrk(path, " :$\n") == NULL && access(path, R_OK) == 0;
}

static bool open_persistent_history(struct history *history, uint64_t key)
{
	struct private_directory directory;
	char path[HISTORY_PATH_BYTES];
	/*
	 * A separate agent has a separate history. Inside a remote command, the directory is the caller's, and the
	 * export policy protects it.
	 */
	if (getenv_nonempty("DSH_AGENT") != NULL || access(NODE_ROOT, F_OK) == 0)
		return false;
	int descriptor = open_private_directory(&directory, PRIVATE_PERSISTENT, NULL, PRIVATE_CREATE);
	if (descriptor < 0)
		return false;
	close(descriptor);
	snprintf(path, sizeof path, "%.64s/history", directory.path);
	return history_open_at(history, path, key, true);
}

static bool open_history_beside_socket(struct history *history, uint64_t key)
{
	struct outcome ignored;
	char path[HISTORY_PATH_BYTES];
	return find_agent_socket(path, &ignored) &&
	       history_open_at(history, strcat(path, ".history"), key, true);
}

/*
 * Fills in the build context, and opens the history. Returns NULL on success, and otherwise why the build
 * cannot be distributed.
 */
static const char *create_context(struct build_context *build, struct history *session)
{
	static char client_path[PATH_MAX], hook_path[PATH_MAX];
	char key[32];
	snprintf(key, sizeof key, "%d session", getsid(0));
	*build = (struct build_context){.client_path = client_path, hook_path, session->path, "", ""};
	if (!open_persistent_history(session, hash_text(key)) &&
	    !open_history_beside_socket(session, hash_text(key)))
		return "cannot create the runtime history; check ownership and free space in /var/tmp, and ulimit -f";
	if (!build_installed_path(1, "dsh", client_path) || !find_hook(session, hook_path))
		return "cannot load dsh-hook.so; reinstall dsh";
	return NULL;
}

/*
 * Suggests -j if the build has no job count. The hint appears once in each terminal session, which has an
 * entry in the history for that purpose.
 */
static void hint_at_job_count(const struct build_options *options, struct history *session)
{
	if (options->has_job_count || !isatty(STDERR_FILENO) || session->entry.state != HISTORY_EMPTY)
		return;
	print_diagnostic("hint: add -j100 to use the whole cluster; recipes queue until a CPU is free");
	history_mark(session, HISTORY_PINNED);
}

static _Noreturn void exec_or_exit(char *argv[])
{
	struct failure failure;
	struct outcome outcome;
	exec_program(argv, &failure);
	outcome_exec_failed(&outcome, &failure);
	outcome_exit(&outcome);
}

static void start_outermost_build(const struct build_options *options, struct build_context *build)
{
	static struct history session;
	/* Reject a bad environment variable once, instead of in every recipe. */
	read_recipe_options(options->command);
	const char *obstacle = create_context(build, &session);
	if (obstacle != NULL) {
		print_diagnostic("%s; building locally", obstacle);
		exec_or_exit(options->command);
	}
	hint_at_job_count(options, &session);
	if (isatty(STDERR_FILENO) || options->trace_path != NULL)
		fork_build_supervisor(options, build);
}

/* Returns false for an arbitrary script, which may run its commands itself, as SCons does. */
static bool is_known_to_build(const char *program)
{
	char path[PATH_MAX];
	struct word name = word_basename((struct word){program, strlen(program)});
	return is_word_in(name, "cmake meson dpkg-buildpackage") ||
	       is_build_tool(classify_program_name(name.text, name.length)) ||
	       (find_executable(program, getenv("PATH"), path) &&
	        is_build_tool(inspect_executable(path).kind));
}

void run_build_if_requested(char *argv[])
{
	struct build_context build;
	if (argv[1] != NULL && strncmp(argv[1], BUILD_NAME_OPTION, strlen(BUILD_NAME_OPTION)) == 0)
		argv += 1;
	const char *name = argv[0] + strlen(argv[0]);
	while (name > argv[0] && strchr("/=", name[-1]) == NULL)
		name -= 1;
	if (strcmp(name, "dsh-make") != 0 && strcmp(name, "dsh-build") != 0)
		return;
	set_diagnostic_prefix(name);
	struct build_options options = read_build_options(name, argv);
	const char *program = options.command[0];
	if (!program_exists(program))
		exec_or_exit(options.command);
	if (!take_build_context(&build) || options.trace_path != NULL)
		start_outermost_build(&options, &build);
	if (!pass_build_hook(&build, program))
		print_diagnostic(
			"%s is statically linked or not a supported build tool; building locally (see dsh-make(1))",
			program);
	else if (!is_known_to_build(program))
		print_diagnostic(
			"cannot intercept the commands of %s; they run locally and unthrottled, unless it starts make, ninja or Cargo",
			program);
	exec_or_exit(options.command);
}
