/*
 * The build hook: a library that is preloaded into build tools, and into the programs that may start one. It replaces
 * the C library's functions that start a program, and passes each call to launch.c.
 *
 * One binary must load into programs of any glibc or musl version, and its functions also run after vfork(2). So the
 * hook, including its sources from native/recipe, allocates nothing and uses only functions that all of them export.
 */
#include <dlfcn.h>
#include <errno.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "environment.h"
#include "launch.h"
#include "recipe/build-context.h"

#define EXPORTED __attribute__((visibility("default")))

static struct {
	__typeof__(execve) *execve, *execvpe;
	__typeof__(posix_spawn) *posix_spawn, *posix_spawnp;
	__typeof__(posix_spawn_file_actions_adddup2) *adddup2;
	__typeof__(dup2) *dup2;
	__typeof__(system) *system;
} real;

/* The descriptor that is to become the next program's stdout, or -1 if that is inherited. */
static int next_output = -1;

/*
 * Looks up the real functions and joins the build, once. Every entry point calls this too, because the
 * constructor of another library may start a program.
 */
__attribute__((constructor)) static void initialize(void)
{
	if (real.execve != NULL)
		return;
	int error = errno;
	real.execve = dlsym(RTLD_NEXT, "execve");
	real.execvpe = dlsym(RTLD_NEXT, "execvpe");
	real.posix_spawn = dlsym(RTLD_NEXT, "posix_spawn");
	real.posix_spawnp = dlsym(RTLD_NEXT, "posix_spawnp");
	real.adddup2 = dlsym(RTLD_NEXT, "posix_spawn_file_actions_adddup2");
	real.dup2 = dlsym(RTLD_NEXT, "dup2");
	real.system = dlsym(RTLD_NEXT, "system");
	join_build();
	errno = error;
}

static int intercept(struct launch launch)
{
	initialize();
	launch.output = next_output;
	next_output = -1;
	return launch_program(launch);
}

static int start_by_exec(const struct launch *launch)
{
	return (launch->searches_path ? real.execvpe : real.execve)(launch->file, launch->argv,
	                                                            launch->environment);
}

static int start_by_spawn(const struct launch *launch)
{
	return (launch->searches_path ? real.posix_spawnp : real.posix_spawn)(
		launch->pid, launch->file, launch->actions, launch->attributes, launch->argv,
		launch->environment);
}

static char *append_quoted(char *end, const char *prefix, const char *text)
{
	end = stpcpy(stpcpy(end, prefix), "'");
	for (; *text != '\0'; text += 1)
		end = stpcpy(end, *text == '\'' ? "'\\''" : (char[]){*text, '\0'});
	return stpcpy(end, "' ");
}

/* Starts a command with system(3). That takes no environment, so its shell sets the variables for a second one. */
static int start_by_system(const struct launch *launch)
{
	enum { TEXT_BYTES_MAX = 16384, QUOTED_BYTES_PER_BYTE_MAX = 4, SYNTAX_BYTES = 128 };
	const char *command = launch->argv[count_strings(launch->argv) - 1];
	const char *context = find_variable(launch->environment, CONTEXT_PREFIX);
	const char *preload = find_variable(launch->environment, PRELOAD_PREFIX);
	size_t length =
		context != NULL && preload != NULL ? strlen(command) + strlen(context) + strlen(preload) : 0;
	if (length == 0 || length > TEXT_BYTES_MAX)
		return real.system(command);
	char script[length * QUOTED_BYTES_PER_BYTE_MAX + SYNTAX_BYTES];
	char *end = append_quoted(append_quoted(script, CONTEXT_PREFIX, context), PRELOAD_PREFIX, preload);
	stpcpy(append_quoted(end, "exec /bin/sh -c ", command), "sh");
	return real.system(script);
}

EXPORTED int system(const char *command)
{
	char *argv[] = {"sh", "-c", (char *)command, NULL};
	initialize();
	return command == NULL ? real.system(NULL)
	                       : intercept((struct launch){"/bin/sh", argv, environ, .start = start_by_system,
	                                                   .is_never_recipe = true});
}

EXPORTED int execve(const char *file, char *const argv[], char *const environment[])
{
	return intercept((struct launch){file, argv, environment, .start = start_by_exec});
}

EXPORTED int execv(const char *file, char *const argv[])
{
	return intercept((struct launch){file, argv, environ, .start = start_by_exec});
}

EXPORTED int execvp(const char *file, char *const argv[])
{
	return intercept((struct launch){file, argv, environ, .searches_path = true, .start = start_by_exec});
}

EXPORTED int execl(const char *file, const char *name, ...)
{
	va_list values;
	size_t count = 1;
	va_start(values, name);
	while (va_arg(values, char *) != NULL)
		count += 1;
	va_end(values);
	char *argv[count + 1];
	va_start(values, name);
	for (size_t i = 0; i <= count; i += 1)
		argv[i] = i == 0 ? (char *)name : va_arg(values, char *);
	va_end(values);
	return intercept((struct launch){file, argv, environ, .start = start_by_exec});
}

EXPORTED int posix_spawn(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
                         const posix_spawnattr_t *attributes, char *const argv[], char *const environment[])
{
	return intercept(
		(struct launch){file, argv, environment, .start = start_by_spawn, pid, actions, attributes});
}

EXPORTED int posix_spawnp(pid_t *pid, const char *file, const posix_spawn_file_actions_t *actions,
                          const posix_spawnattr_t *attributes, char *const argv[], char *const environment[])
{
	return intercept((struct launch){file, argv, environment, .searches_path = true, start_by_spawn, pid,
	                                 actions, attributes});
}

EXPORTED int posix_spawn_file_actions_adddup2(posix_spawn_file_actions_t *actions, int from, int to)
{
	initialize();
	if (to == STDOUT_FILENO)
		next_output = from;
	return real.adddup2(actions, from, to);
}

EXPORTED int dup2(int from, int to)
{
	initialize();
	if (to == STDOUT_FILENO)
		next_output = to;
	return real.dup2(from, to);
}
