/* Checks PATH and whole arguments. An argument may be any text, so only make's jobserver is sought inside one. */
#include "command-paths.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "memory.h"
#include "path-search.h"
#include "runtime-path.h"

static const char *runtime_search_directory;
static struct runtime_path resolved;

/* Replaces an entry that only passes through /run or /dev/shm with its target, and records one that ends there. */
static void resolve_entry(char entry[PATH_MAX])
{
	if (!may_be_runtime_path(entry) || !follow_path("/", entry, &resolved))
		return;
	if (!is_in_runtime_directory(resolved.target) && resolved.target[0] == '/' &&
	    strchr(resolved.target, ':') == NULL)
		strcpy(entry, resolved.target);
	else if (runtime_search_directory == NULL && access(entry, F_OK) == 0)
		runtime_search_directory = copy_string(resolved.entry);
}

void put_search_path(struct buffer *buffer, const char *variable)
{
	char entry[PATH_MAX];
	size_t field = open_field(buffer, COMMAND_TAG_ENVIRONMENT), length;
	/* A search rarely gets past /usr/bin, and later entries may be on slow filesystems. */
	bool is_late = false;
	buffer_append(buffer, "PATH", strlen("PATH"));
	for (const char *at = strchr(variable, '='); *at != '\0'; at += length) {
		buffer_append(buffer, at++, 1);
		length = strcspn(at, ":");
		snprintf(entry, sizeof entry, "%.*s", (int)length, at);
		is_late = is_late || strcmp(entry, "/usr/bin") == 0;
		if (entry[0] == '/' && length < PATH_MAX && (!is_late || has_runtime_name(entry))) {
			resolve_entry(entry);
			buffer_append(buffer, entry, strlen(entry));
		} else
			buffer_append(buffer, at, length);
	}
	close_field(buffer, field);
}

static bool has_database_socket(const char *path)
{
	DIR *directory = opendir(path);
	if (directory == NULL)
		return false;
	bool is_found = false;
	for (struct dirent *entry; !is_found && (entry = readdir(directory)) != NULL;)
		is_found = strncmp(entry->d_name, ".s.PGSQL.", strlen(".s.PGSQL.")) == 0;
	closedir(directory);
	return is_found;
}

void put_path_facts(struct buffer *buffer, enum path_source source, const char *text, const char *directory)
{
	struct stat status;
	if (strncmp(text, "--", 2) == 0 && strchr(text, '=') != NULL)
		text = strchr(text, '=') + 1;
	mode_t mode = stat(text, &status) == 0 ? status.st_mode : 0;
	bool is_whole_argument = source == PATH_SOURCE_ARGUMENT || source == PATH_SOURCE_PROGRAM;
	if (S_ISFIFO(mode))
		follow_path(directory, text, &resolved);
	else if (!is_whole_argument || !may_be_runtime_path(text) || !follow_path(directory, text, &resolved))
		return;
	size_t field = open_field(buffer, REQUEST_TAG_PATHS);
	put_path_source(buffer, source);
	put_path_text(buffer, text);
	put_path_entry(buffer, resolved.entry);
	put_path_target(buffer, resolved.target);
	put_path_is_pipe(buffer, S_ISFIFO(mode));
	put_path_is_socket(buffer, S_ISSOCK(mode));
	put_path_has_database_socket(buffer, S_ISDIR(mode) && has_database_socket(text));
	close_field(buffer, field);
}

void put_command_paths(struct buffer *buffer, char *const argv[], const char *directory)
{
	char path[PATH_MAX];
	put_request_runtime_search_directory(buffer, runtime_search_directory);
	if (find_executable(argv[0], getenv("PATH"), path))
		put_path_facts(buffer, PATH_SOURCE_PROGRAM, path, directory);
	/* A program name without a slash does not name a file in the working directory. */
	for (argv += strchr(argv[0], '/') == NULL; *argv != NULL; argv += 1) {
		put_path_facts(buffer, PATH_SOURCE_ARGUMENT, *argv, directory);
		/* A recipe may have expanded $(MFLAGS) in the argument, and a remote make would hang on that pipe. */
		const char *option = strstr(*argv, "--jobserver-auth=fifo:");
		if (option == NULL)
			continue;
		const char *value = strchr(option, ':') + 1;
		snprintf(path, sizeof path, "%.*s", (int)strcspn(value, " \t\n\"';&|)"), value);
		put_path_facts(buffer, PATH_SOURCE_JOBSERVER, path, directory);
	}
}
