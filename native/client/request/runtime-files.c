/* Tries each word of the arguments as a path, and as the name of a program in /run or /dev/shm. */
#include "runtime-files.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "descriptors.h"
#include "fields.h"
#include "frame.h"
#include "memory.h"
#include "path-search.h"
#include "runtime-path.h"

enum {
	/* Beyond this many words of an argument, only absolute paths are tried, because each may cost an NFS request. */
	WORDS_MAX = 512,
	/* Only the first arguments can be a script, as in `nice -n 5 sh script`. */
	SCRIPT_ARGUMENTS_MAX = 5,
};

static const char separators[] = " \t\n;|&<>()'\"`,:@=?\\";

/* The entries of PATH that end in /run or /dev/shm, each with a colon in front. */
static struct buffer runtime_entries;

struct collector {
	struct buffer *buffer;
	uint16_t tag;
	const char *directory;
};

/* Replaces an entry that only passes through /run or /dev/shm with its target, and records one that ends there. */
static void resolve_entry(char entry[PATH_MAX])
{
	const struct runtime_path *path = resolve_runtime_path("/", entry);
	if (path == NULL)
		return;
	if (!is_in_runtime_directory(path->target) && path->target[0] == '/' &&
	    strchr(path->target, ':') == NULL)
		strcpy(entry, path->target);
	else {
		buffer_append(&runtime_entries, ":", 1);
		buffer_append(&runtime_entries, entry, strlen(entry));
	}
}

void put_search_path(struct buffer *buffer, const char *variable)
{
	char entry[PATH_MAX];
	size_t field = open_field(buffer, TAG_ENVIRONMENT), length;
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

/* Reports a path that leads through /run or /dev/shm. A socket does not count, because connections are forwarded. */
static void check_path(const struct collector *collector, const char *text)
{
	/* The agent knows the working directory. A bare "run" is a subcommand, even in `/`. */
	if (text[0] != '/' && (is_in_runtime_directory(collector->directory) || strcmp(text, "run") == 0))
		return;
	const struct runtime_path *path = resolve_runtime_path(collector->directory, text);
	if (path != NULL && !is_socket_address(path->target))
		put_text(collector->buffer, collector->tag, path->entry);
}

/* Returns a list of entries in the format of PATH. */
static const char *to_search_path(struct buffer *entries)
{
	*buffer_reserve(entries, 1) = '\0';
	return buffer_length(entries) > 0 ? (const char *)buffer_front(entries) + 1 : "";
}

/* Returns whether PATH finds `name` through an entry in /run or /dev/shm, and stores the result. */
static bool find_runtime_program(const char *name, char path[PATH_MAX])
{
	char first[PATH_MAX];
	return buffer_length(&runtime_entries) > 0 && strchr(name, '/') == NULL &&
	       find_executable(name, to_search_path(&runtime_entries), path) &&
	       find_executable(name, getenv("PATH"), first) && strcmp(path, first) == 0;
}

static void check_program(const struct collector *collector, const char *name)
{
	char path[PATH_MAX];
	if (find_runtime_program(name, path))
		check_path(collector, path);
}

static void check_word(const struct collector *collector, const char *word)
{
	const char *slash = strchr(word, '/');
	check_program(collector, word);
	if (word[0] != '-')
		check_path(collector, word);
	/* -cf/dev/shm/a has an absolute path, but -Isrc/run does not. */
	else if (slash != NULL &&
	         (strncmp(slash, "/dev/shm", 8) == 0 || strncmp(slash, "/run/user/", 10) == 0))
		check_path(collector, slash);
	else if (word[1] != '\0' && word[1] != '-')
		check_path(collector, word + 2);
}

static void check_words(const struct collector *collector, const char *text,
                        void (*check)(const struct collector *, const char *))
{
	char word[PATH_MAX];
	word[0] = '\0';
	for (size_t count = 0, length; *text != '\0'; text += length, count += 1) {
		size_t gap = strspn(text, separators);
		/* In "$HOME"/run and $(pwd)/run, the slash does not begin a path. */
		bool is_suffix = gap > 0 && strspn(text, ")\"`") == gap &&
		                 (strchr(word, '$') != NULL || text[0] != '"') && count > 0;
		text += gap;
		length = strcspn(text, separators);
		snprintf(word, sizeof word, "%.*s", (int)length, text);
		if (length > 0 && !is_suffix &&
		    (count < WORDS_MAX || strchr(word, '/') != NULL || check == check_program))
			check(collector, word);
	}
}

/* Searches the start of a script for the names of programs. The search ends at the first NUL of a binary. */
static void check_script(const struct collector *collector, const char *path)
{
	static char text[16384];
	struct stat status;
	if (buffer_length(&runtime_entries) > 0 && stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
	    status.st_size > 0)
		check_words(collector, read_small_file(AT_FDCWD, path, text, sizeof text), check_program);
}

/* Reports a program in `entry` in whose place the node would find another. A setuid wrapper could not work anyway. */
static void check_shadowing(const struct collector *collector, const char *entry)
{
	char path[PATH_MAX], other[PATH_MAX];
	struct stat status;
	const char *position = strstr(getenv("PATH"), entry),
		   *later_entries = position != NULL ? strchr(position, ':') : NULL;
	DIR *directory = later_entries != NULL ? opendir(entry) : NULL;
	if (directory == NULL)
		return;
	for (struct dirent *each; (each = readdir(directory)) != NULL;)
		if (find_runtime_program(each->d_name, path) &&
		    find_executable(each->d_name, later_entries + 1, other) && strcmp(path, other) != 0 &&
		    stat(path, &status) == 0 && (status.st_mode & S_ISUID) == 0) {
			check_path(collector, path);
			break;
		}
	closedir(directory);
}

/* Checks the command's own program, which may be a link into /run even if its directory is elsewhere. */
static void check_main_program(const struct collector *collector, const char *name)
{
	char path[PATH_MAX];
	if (!find_executable(name, getenv("PATH"), path))
		return;
	check_script(collector, path);
	const struct runtime_path *found = resolve_runtime_path(collector->directory, path);
	if (found != NULL && is_in_runtime_directory(found->target))
		put_text(collector->buffer, collector->tag, found->target);
}

/* Returns the index of the pattern in `grep -r /run .` or the script in `sed -n /run/p`, or 0. */
static size_t find_pattern(char *const argv[])
{
	const char *slash = strrchr(argv[0], '/'), *name = slash != NULL ? slash + 1 : argv[0];
	bool is_search = strcmp(name, "grep") == 0 || strcmp(name, "rg") == 0;
	if (!is_search && strcmp(name, "sed") != 0 && strcmp(name, "awk") != 0)
		return 0;
	size_t index = 0;
	for (size_t i = 1; argv[i] != NULL; i += 1) {
		/* Any other option may take a file, or supply the pattern. */
		if (argv[i][0] == '-' && argv[i][1 + strspn(argv[i] + 1, "EFHILPRchilnoqrsvwx")] != '\0')
			return 0;
		if (argv[i][0] != '-' && index == 0)
			index = i;
	}
	/* Options of awk mean something else, and only a script's leading address is certainly no file. */
	if (strcmp(name, "awk") == 0 && index != 1)
		return 0;
	return is_search || strncmp(argv[index], "/run/", 5) == 0 ? index : 0;
}

/* Returns the part of an argument that may name files. */
static const char *skip_literal(const char *argument, bool is_pattern)
{
	if (is_pattern)
		return argument + strcspn(argument, separators);
	/* A macro such as -DPID_FILE="/run/a" is a string for the compiler. */
	return strncmp(argument, "-D", 2) == 0 && strstr(argument, "=\"") != NULL ? "" : argument;
}

void put_runtime_files(struct buffer *buffer, uint16_t tag, uint16_t shadow_tag,
                       const struct options *options, const char *directory)
{
	struct collector collector = {buffer, tag, directory};
	char *const *argv = options->command;
	size_t pattern = find_pattern(argv);
	check_main_program(&collector, argv[0]);
	for (size_t i = 0; argv[i] != NULL; i += 1) {
		/* recipe/local-rules.c checks the paths in a recipe command, and knows that a macro is not a file. */
		check_words(&collector, skip_literal(argv[i], i > 0 && i == pattern),
		            options->is_recipe ? check_program : check_word);
		if (!options->is_recipe && strpbrk(argv[i], separators) != NULL && access(argv[i], F_OK) == 0)
			check_path(&collector, argv[i]);
		if (i > 0 && i < SCRIPT_ARGUMENTS_MAX)
			check_script(&collector, argv[i]);
	}
	if (buffer_length(&runtime_entries) == 0)
		return;
	collector.tag = shadow_tag;
	char *entries = copy_string(to_search_path(&runtime_entries)), *rest = entries;
	while (rest != NULL)
		check_shadowing(&collector, strsep(&rest, ":"));
	free(entries);
}
