/* Creates and removes a command's directory in /.dsh. */
#include "compiler-directory.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "constants.generated.h"
#include "installation.h"
#include "path-search.h"
#include "recipe/remote-environment.h"

#define DIRECTORY_FORMAT "/.dsh/tmp-%u"

/* A link to the node's own build hook, whose path may have characters that LD_PRELOAD does not allow. */
static const char hook_link[] = "/.dsh/dsh-hook.so";

void exec_with_compiler_directory(const struct command *command, struct failure *failure)
{
	char variable[32], path[sizeof NODE_ROOT + PATH_MAX] = NODE_ROOT;
	snprintf(variable, sizeof variable, "TMP=" DIRECTORY_FORMAT, (unsigned)command->command_id);
	struct build_context context = {.client_path = "", hook_link, "", "", .temporary_variable = variable};
	char *storage[measure_build_environment(&context, environ)];
	if (build_installed_path(1, "dsh-hook.so", path + strlen(path)) && symlink(path, hook_link) < 0) {
		/* An earlier command has created the link. */
	}
	if (mkdir(strchr(variable, '/'), 0700) == 0 &&
	    find_executable(command->arguments[0], getenv("PATH"), path))
		environ = make_remote_environment(&context, path, command->arguments, environ, storage);
	exec_program(command->arguments, failure);
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *position)
{
	(void)status, (void)type, (void)position;
	return remove(path);
}

void remove_compiler_directory(const struct command *command)
{
	enum { DEPTH_MAX = 16 };
	char path[32];
	snprintf(path, sizeof path, DIRECTORY_FORMAT, (unsigned)command->command_id);
	if (command->has_compiler_directory)
		nftw(path, remove_entry, DEPTH_MAX, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}
