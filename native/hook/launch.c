/*
 * Starts the recipe client in place of a build tool's commands. Short commands are recognized here, so that they cost
 * no extra process while a local slot is free.
 */
#include "launch.h"

#include <errno.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "environment.h"
#include "path-search.h"
#include "recipe/build-log.h"
#include "recipe/local-slots.h"
#include "recipe/programs.h"
#include "recipe/recipe-costs.h"
#include "recipe/signature.h"

/* The sampling rate: one in this many short commands is measured again. */
enum { REMEASURE_ONE_IN = 32 };

static struct build_context build;
static enum program_kind own_kind;

static void identify_project(void)
{
	char directory[PATH_MAX];
	if (build.project == 0)
		build.project = hash_text(getcwd(directory, sizeof directory) != NULL ? directory : "");
}

void join_build(void)
{
	if (!take_build_context(&build))
		return;
	own_kind = inspect_executable("/proc/self/exe").kind;
	build.ninja_stderr = 0;
	if (!is_build_tool(own_kind))
		return;
	/* Cargo runs each command in another directory, whereas make and ninja have yet to apply -C. */
	if (own_kind == PROGRAM_CARGO)
		identify_project();
	build.enclosing_recipe = 0;
}

static int start_with_context(struct launch launch, bool has_hook)
{
	char *storage[measure_build_environment(&build, launch.environment)];
	launch.environment = add_build_context(&build, has_hook, launch.environment, storage);
	return launch.start(&launch);
}

static int start_directly(struct launch launch, struct executable executable)
{
	/* After chroot(2) or an upgrade of dsh, the dynamic linker would complain about the missing library. */
	if (executable.accepts_hook && access(build.hook_path, R_OK) == 0)
		return start_with_context(launch, true);
	bool is_nested_build = executable.kind == PROGRAM_DSH_BUILD ||
	                       (launch.argv[1] != NULL &&
	                        strncmp(launch.argv[1], BUILD_NAME_OPTION, strlen(BUILD_NAME_OPTION)) == 0);
	return is_nested_build ? start_with_context(launch, false) : launch.start(&launch);
}

static int start_recipe_client(struct launch launch)
{
	size_t count = count_strings(launch.argv);
	char *argv[count + 2];
	argv[0] = RECIPE_CLIENT_NAME;
	memcpy(argv + 1, launch.argv, (count + 1) * sizeof *argv);
	launch.file = build.client_path;
	launch.argv = argv;
	if (own_kind != PROGRAM_NINJA)
		return start_with_context(launch, false);
	build.ninja_stderr = fcntl(STDERR_FILENO, F_DUPFD, STDERR_FILENO + 1);
	int result = start_with_context(launch, false);
	close(build.ninja_stderr);
	build.ninja_stderr = 0;
	return result;
}

/*
 * Returns whether make is starting a $(shell) function, which is the only command that gets a pipe. make
 * waits for it, and its value often describes the machine.
 */
static bool is_shell_function(const struct launch *launch)
{
	return own_kind == PROGRAM_MAKE && launch->output >= 0 && lseek(launch->output, 0, SEEK_CUR) < 0 &&
	       errno == ESPIPE;
}

/*
 * Returns whether the command inherits the jobserver's pipe, which make allows only if it has `+` or $(MAKE).
 * By default, make 4.4 has no such pipe.
 */
static bool inherits_jobserver(const struct launch *launch)
{
	const char *flags =
		own_kind == PROGRAM_MAKE ? find_variable(launch->environment, "MAKEFLAGS=") : NULL;
	const char *option = flags != NULL ? strstr(flags, "--jobserver-auth=") : NULL;
	int descriptor = 0;
	for (const char *digit = option != NULL ? strchr(option, '=') + 1 : "";
	     *digit >= '0' && *digit <= '9'; digit += 1)
		descriptor = descriptor * 10 + *digit - '0';
	return descriptor > STDERR_FILENO && fcntl(descriptor, F_GETFD) == 0;
}

/*
 * Returns whether a command of Cargo compiles a crate. Apart from rustc, Cargo starts programs that belong on
 * the local node: build scripts, git and `cargo run`.
 */
static bool compiles_crate(char *const argv[])
{
	for (; argv[0] != NULL && argv[1] != NULL; argv += 1)
		if (strcmp(argv[0], "--crate-name") == 0)
			return strcmp(argv[1], "___") != 0;
	return false;
}

static bool is_due_for_measurement(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return build.is_traced || now.tv_nsec / 1000 % REMEASURE_ONE_IN == 0;
}

static enum recipe_cost find_cost(const struct launch *launch, struct recipe_traits traits)
{
	struct history history;
	history_open_at(&history, build.history_path, recipe_key(&build, launch->argv, launch->environment),
	                true);
	return recipe_cost(&history.entry, traits);
}

static int start_in_slot(struct launch launch, struct executable executable, int slot)
{
	log_build_event(&build, BUILD_EVENT_SHORT);
	/* With exec(3), this process becomes the command. */
	if (launch.pid == NULL)
		assign_local_slot(slot, getpid());
	int result = start_directly(launch, executable);
	if (launch.pid != NULL)
		assign_local_slot(slot, result == 0 ? *launch.pid : 0);
	return result;
}

/* Compares two paths, apart from repeated slashes, which an element of PATH may end in. */
static bool is_same_path(const char *one, const char *other)
{
	while (*one != '\0' && *one == *other) {
		one += *one == '/' ? strspn(one, "/") : 1;
		other += *other == '/' ? strspn(other, "/") : 1;
	}
	return *one == *other;
}

/* Returns whether the recipe client, which goes by argv[0], would find the program that the build tool has found. */
static bool is_found_by_name(const struct launch *launch, const char *path)
{
	char found[PATH_MAX];
	return find_executable(launch->argv[0], find_variable(launch->environment, "PATH="), found) &&
	       is_same_path(found, path);
}

/* Records that a script has turned out to be recursive, which its command did not reveal. */
static void mark_enclosing_recipe(void)
{
	struct history history;
	if (build.enclosing_recipe != 0 &&
	    history_open_at(&history, build.history_path, build.enclosing_recipe, true))
		history_mark(&history, HISTORY_RECURSIVE);
}

int launch_program(struct launch launch)
{
	char path[PATH_MAX];
	const char *search_path = launch.searches_path ? find_variable(environ, "PATH=") : "";
	if (build.hook_path == NULL || count_strings(launch.argv) == 0 ||
	    !find_executable(launch.file, search_path, path))
		return launch.start(&launch);
	if (build.temporary_variable[0] != '\0') {
		char *storage[measure_build_environment(&build, launch.environment)];
		launch.environment =
			make_remote_environment(&build, path, launch.argv, launch.environment, storage);
		return launch.start(&launch);
	}
	struct executable executable = inspect_executable(path);
	if (delegates_work(executable.kind))
		mark_enclosing_recipe();
	/* If a program cannot be executed, the build tool must get the error itself. */
	if (!is_build_tool(own_kind) || launch.is_never_recipe || !executable.is_valid)
		return start_directly(launch, executable);
	identify_project();
	struct recipe_traits traits = find_recipe_traits(launch.argv);
	traits.is_recursive |= delegates_work(executable.kind);
	if (is_shell_function(&launch) && !traits.is_recursive)
		return launch.start(&launch);
	traits.is_recursive |= !traits.is_compilation && inherits_jobserver(&launch);
	if (own_kind == PROGRAM_CARGO && !compiles_crate(launch.argv))
		return start_directly(launch, executable);
	enum recipe_cost cost = find_cost(&launch, traits);
	int slot = cost == COST_SHORT && !is_due_for_measurement()
	                   ? lock_local_slot(build.history_path, SLOT_SHORT)
	                   : -1;
	if (slot >= 0)
		return start_in_slot(launch, executable, slot);
	if (cost != COST_RECURSIVE && is_found_by_name(&launch, path) && start_recipe_client(launch) == 0)
		return 0;
	return start_directly(launch, executable);
}
