/*
 * Finds the files that a command's arguments name, and encodes a file report (file-report.h) for each. Commands
 * differ in syntax, so every argument is tried as a file name, by itself and in these common forms:
 *
 *     a.c   sub/a.c      a file, which must be the same on the remote node
 *     include            a directory, which the runner checks and then watches for changes
 *     new/a.o            a missing file, whose directory the runner watches for changes
 *     -Iinclude -oa.o    a path after any single-letter option
 *     --out=sub/a.o  of=a.img
 *     'gcc -c a.c'       each token, in case the argument is a shell script
 *     a.jar:lib/b.jar    each element of a list, and a name after `@`
 */
#include "argument-files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "coherence-barrier.h"
#include "descriptors.h"
#include "fields.generated.h"
#include "file-report.h"
#include "memory.h"
#include "mount-kind.h"

enum {
	ARGUMENT_FILES_MAX = 1024,
	/*
	 * The most tokens of one argument that are tried as file names. Most tokens of a shell script are not
	 * files, and each attempt may cost a request to the NFS server.
	 */
	SCRIPT_TOKENS_MAX = 512,
};

static const char separators[] = " \t\n;|&<>()'\"`,:@";

/* Collects file reports in the request's buffer. */
struct collector {
	struct buffer *buffer;
	/* The device of the current directory. */
	dev_t cwd_device;
	size_t report_count;
};

static void put_path_or_parent(struct collector *collector, const char *path);

static void put_file_report(struct collector *collector, const char *path, const struct stat *status)
{
	struct file_report report = {
		.kind = S_ISDIR(status->st_mode) ? REPORT_DIRECTORY : REPORT_FILE,
		.bytes = (uint64_t)status->st_size,
		.mtime_ns = to_report_ns(status->st_mtim.tv_sec, status->st_mtim.tv_nsec),
		.ctime_ns = to_report_ns(status->st_ctim.tv_sec, status->st_ctim.tv_nsec),
		.path = path,
		.path_length = strlen(path),
	};
	if (collector->report_count == ARGUMENT_FILES_MAX ||
	    (status->st_dev != collector->cwd_device && mount_kind_of_device(status->st_dev) == MOUNT_LOCAL))
		return;
	size_t field = open_field(collector->buffer, COMMAND_TAG_ARGUMENT_FILES);
	write_report(collector->buffer, &report);
	close_field(collector->buffer, field);
	collector->report_count += 1;
}

/* Reports the path that a dangling symbolic link points to, because writing to the link creates that file. */
static void put_dangling_link_target(struct collector *collector, const char *link)
{
	char path[PATH_MAX];
	const char *slash = strrchr(link, '/');
	size_t start = slash == NULL ? 0 : (size_t)(slash - link) + 1;
	memcpy(path, link, start);
	if (*read_symlink(AT_FDCWD, link, path + start, sizeof path - start) != '\0')
		put_path_or_parent(collector, path[start] == '/' ? path + start : path);
}

/* Reports the target of a symbolic link, because that is the file that the command reads or writes. */
static void put_symlink_target(struct collector *collector, const char *path)
{
	struct stat status;
	char *target = realpath(path, NULL);
	if (target == NULL && errno == ENOENT)
		put_dangling_link_target(collector, path);
	if (target != NULL && strlen(target) <= REPORT_PATH_BYTES_MAX && lstat(target, &status) == 0 &&
	    (S_ISREG(status.st_mode) || S_ISDIR(status.st_mode)))
		put_file_report(collector, target, &status);
	free(target);
}

static void put_parent_directory(struct collector *collector, const char *path)
{
	char parent[REPORT_PATH_BYTES_MAX + 1];
	struct stat status;
	if (!parent_directory(path, parent) || lstat(parent, &status) < 0)
		return;
	if (S_ISDIR(status.st_mode))
		put_file_report(collector, parent, &status);
	else if (S_ISLNK(status.st_mode))
		put_symlink_target(collector, parent);
}

/* Reports `path` if it exists, and otherwise its parent directory, in which the command may create it. */
static void put_path_or_parent(struct collector *collector, const char *path)
{
	struct stat status;
	const char *slash = strrchr(path, '/');
	size_t length = strlen(path);
	if (length == 0 || length > REPORT_PATH_BYTES_MAX)
		return;
	if (lstat(path, &status) < 0) {
		if (slash != NULL && slash > path)
			put_parent_directory(collector, path);
	} else if (S_ISREG(status.st_mode) || S_ISDIR(status.st_mode)) {
		put_file_report(collector, path, &status);
	} else if (S_ISLNK(status.st_mode)) {
		put_file_report(collector, path, &status);
		put_symlink_target(collector, path);
	}
}

/*
 * Reports the paths that one argument or script token may contain: the token itself, the part after `=`, or the
 * value of a single-letter option.
 */
static void put_paths_in_token(struct collector *collector, const char *token)
{
	const char *value = strchr(token, '=');
	if (value != NULL)
		put_path_or_parent(collector, value + 1);
	if (token[0] != '-')
		put_path_or_parent(collector, token);
	else if (token[1] != '\0' && token[1] != '-')
		put_path_or_parent(collector, token + 2);
}

/* Splits an argument that may be a shell script or a list into tokens, and reports the paths in each. */
static void put_paths_in_script(struct collector *collector, const char *script)
{
	char *copy = copy_string(script);
	char *rest = NULL;
	size_t count = 0;
	for (char *token = strtok_r(copy, separators, &rest); token != NULL && count < SCRIPT_TOKENS_MAX;
	     token = strtok_r(NULL, separators, &rest)) {
		put_paths_in_token(collector, token);
		count += 1;
	}
	free(copy);
}

void put_argument_files(struct buffer *buffer, char *const argv[], dev_t cwd_device)
{
	struct collector collector = {.buffer = buffer, .cwd_device = cwd_device};
	/* A program name without a slash is looked up in PATH. With a slash, it is a path like any other. */
	if (strchr(argv[0], '/') != NULL)
		put_path_or_parent(&collector, argv[0]);
	for (char *const *argument = argv + 1; *argument != NULL; argument += 1) {
		/* File names may contain spaces, so try the whole argument first. */
		put_paths_in_token(&collector, *argument);
		if (strpbrk(*argument, separators) != NULL)
			put_paths_in_script(&collector, *argument);
	}
}
