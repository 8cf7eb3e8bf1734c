/* Checks PATH and whole arguments. An argument may be any text, so only make's jobserver is sought inside one. */
#include "command-paths.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fields.generated.h"
#include "frame.h"
#include "memory.h"
#include "path-search.h"
#include "runtime-path.h"

static const char *runtime_search_directory;

const char *get_argument_path(const char *argument)
{
	const char *value = strncmp(argument, "--", 2) == 0 ? strchr(argument, '=') : NULL;
	return value != NULL ? value + 1 : argument;
}

/* Replaces an entry that only passes through /run or /dev/shm with its target, and records one that ends there. */
static void resolve_entry(char entry[PATH_MAX])
{
	const struct runtime_path *path = resolve_runtime_path("/", entry);
	if (path == NULL)
		return;
	if (!is_in_runtime_directory(path->target) && path->target[0] == '/' &&
	    strchr(path->target, ':') == NULL)
		strcpy(entry, path->target);
	else if (runtime_search_directory == NULL && access(entry, F_OK) == 0)
		runtime_search_directory = copy_string(path->entry);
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

const char *get_runtime_search_directory(void)
{
	return runtime_search_directory;
}

/* Only the program's target matters, because put_search_path resolves the way to it. */
static void put_runtime_program(struct buffer *buffer, uint16_t tag, const char *name, const char *directory)
{
	char program[PATH_MAX];
	if (!find_executable(name, getenv("PATH"), program))
		return;
	const struct runtime_path *path = resolve_runtime_path(directory, program);
	if (path != NULL && is_in_runtime_directory(path->target))
		put_text(buffer, tag, path->target);
}

void put_runtime_files(struct buffer *buffer, uint16_t tag, char *const argv[], const char *directory)
{
	put_runtime_program(buffer, tag, argv[0], directory);
	for (; *argv != NULL; argv += 1) {
		const char *text = get_argument_path(*argv);
		/* The agent checks the working directory. A bare "run" is a subcommand, even in `/`. */
		if (text[0] != '/' && (is_in_runtime_directory(directory) || strcmp(text, "run") == 0))
			continue;
		const struct runtime_path *path = resolve_runtime_path(directory, text);
		/* Connections to sockets are forwarded. */
		if (path != NULL && !is_socket_address(path->target))
			put_text(buffer, tag, path->entry);
	}
}

/* Returns the jobserver's pipe if a recipe has expanded $(MFLAGS) in the argument, or NULL. A remote make would hang. */
static const char *find_jobserver_pipe(const char *argument, const char *directory)
{
	const char *option = strstr(argument, "--jobserver-auth=fifo:");
	if (option == NULL)
		return NULL;
	char path[PATH_MAX];
	const char *value = strchr(option, ':') + 1;
	snprintf(path, sizeof path, "%.*s", (int)strcspn(value, " \t\n\"';&|)"), value);
	return resolve_named_pipe(directory, path);
}

void put_named_pipes(struct buffer *buffer, uint16_t tag, char *const argv[], const char *directory)
{
	for (argv += 1; *argv != NULL; argv += 1) {
		const char *path = resolve_named_pipe(directory, get_argument_path(*argv));
		if (path == NULL)
			path = find_jobserver_pipe(*argv, directory);
		if (path != NULL)
			put_text(buffer, tag, path);
	}
}
