/* Recognizes a compiler by its executable file when it is started, so the text of a recipe does not matter. */
#include "remote-environment.h"

#include <string.h>
#include <unistd.h>

#include "command-words.h"
#include "programs.h"

/* A mere link does not count, because with LTO, its temporary files may not fit in memory. */
static bool has_disposable_temporaries(char *const argv[])
{
	bool is_compilation = false;
	for (; *argv != NULL; argv += 1) {
		if (strstr(*argv, "-save-temps") != NULL)
			return false;
		is_compilation |=
			strcmp(*argv, "-c") == 0 || is_source_file((struct word){*argv, strlen(*argv)});
	}
	return is_compilation;
}

/* TMPDIR needs no check, because compilers prefer it to TMP. */
static bool has_temporary_directory(char *const environment[])
{
	return find_variable(environment, "TMP=") != NULL || find_variable(environment, "TEMP=") != NULL ||
	       find_variable(environment, "TEMPDIR=") != NULL;
}

char **make_remote_environment(const struct build_context *context, const char *path, char *const argv[],
                               char *const environment[], char **storage)
{
	struct executable executable = inspect_executable(path);
	/* After chroot(2), the directory is out of reach. */
	bool is_reachable = access(strchr(context->temporary_variable, '/'), W_OK) == 0;
	if (executable.accepts_hook && access(context->hook_path, R_OK) == 0)
		return add_build_context(context, true, environment, storage);
	size_t count = count_strings(environment);
	if (executable.kind != PROGRAM_COMPILER || !is_reachable || count == 0 ||
	    !has_disposable_temporaries(argv) || has_temporary_directory(environment))
		return (char **)environment;
	storage[0] = (char *)context->temporary_variable;
	memcpy(storage + 1, environment, (count + 1) * sizeof *storage);
	return storage;
}
