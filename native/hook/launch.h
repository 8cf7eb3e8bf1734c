/* Decides how a process with the build hook starts a program: directly, or through the recipe client. */
#ifndef DSH_LAUNCH_H
#define DSH_LAUNCH_H

#include <spawn.h>
#include <stdbool.h>

/* A call of exec(3), posix_spawn(3) or system(3). */
struct launch {
	const char *file;
	char *const *argv;
	char *const *environment;
	bool searches_path;
	/* Makes the real call, and returns its result, which is 0 only on success. */
	int (*start)(const struct launch *launch);
	/* The arguments that only posix_spawn has. */
	pid_t *pid;
	const posix_spawn_file_actions_t *actions;
	const posix_spawnattr_t *attributes;
	/* The descriptor to which the program's stdout is redirected, or -1. */
	int output;
	/* True if `start` can only run the original program. */
	bool is_never_recipe;
};

/* Takes the build context from the environment. Without one, the hook changes nothing. */
void join_build(void);
/* Starts a program, and returns the result of `launch.start`. */
int launch_program(struct launch launch);

#endif
