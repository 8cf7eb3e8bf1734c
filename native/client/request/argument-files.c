/*
 * Finds the arguments that name files. Commands differ, so every argument that is the name of a
 * file counts, alone or in one of these common forms:
 *
 *     a.c   sub/a.c      a file: must be the same on the node
 *     include            a directory: the node checks and observes it
 *     new/a.o            no such file: its directory is observed
 *     -Iinclude -oa.o    after any single letter
 *     --out=sub/a.o  of=a.img
 *     'gcc -c a.c'       a line of shell: each word of it
 *     a.jar:lib/b.jar    each part of a list, and a name after `@`
 */
#include "remote/coherence.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "frame.h"
#include "fields.h"
#include "file-report.h"
#include "mount-kind.h"

enum {
	KNOWN_FILES_MAX = 1024,
	/* Most words of a script are not files, and each may cost a request to the file server. */
	LINE_WORDS_MAX = 512,
};

static const char separators[] = " \t\n;|&<>()'\"`,:@";

struct collection {
	struct buffer *buffer;
	/* The device of the current directory. */
	dev_t device;
	size_t known;
};

static void try_path(struct collection *collection, const char *path);

static uint64_t nanoseconds(const struct timespec *time)
{
	return time->tv_sec < 0 ? 0 : (uint64_t)time->tv_sec * 1000000000 + (uint64_t)time->tv_nsec;
}

static void put_known(struct collection *collection, const char *path, enum report_kind kind,
                      const struct stat *status)
{
	struct file_report report = {
		.kind = kind,
		.bytes = (uint64_t)status->st_size,
		.mtime_ns = nanoseconds(&status->st_mtim),
		.ctime_ns = nanoseconds(&status->st_ctim),
		.path = path,
		.path_length = strlen(path),
	};
	if (collection->known == KNOWN_FILES_MAX ||
	    (status->st_dev != collection->device && mount_kind(status->st_dev) == MOUNT_LOCAL))
		return;
	size_t field = open_field(collection->buffer, TAG_KNOWN_FILE);
	write_report(collection->buffer, &report);
	close_field(collection->buffer, field);
	collection->known += 1;
}

/* Writing to a link without a target creates the target. */
static void try_missing_target(struct collection *collection, const char *link)
{
	char path[PATH_MAX];
	const char *slash = strrchr(link, '/');
	size_t start = slash == NULL ? 0 : (size_t)(slash - link) + 1;
	memcpy(path, link, start);
	ssize_t length = readlink(link, path + start, sizeof path - start - 1);
	if (length <= 0)
		return;
	path[start + (size_t)length] = '\0';
	try_path(collection, path[start] == '/' ? path + start : path);
}

/* The target of a link counts as well, because that is what the command reads or writes. */
static void put_target(struct collection *collection, const char *path)
{
	struct stat status;
	char *target = realpath(path, NULL);
	if (target == NULL && errno == ENOENT)
		try_missing_target(collection, path);
	if (target != NULL && strlen(target) <= REPORT_PATH_BYTES_MAX && lstat(target, &status) == 0) {
		if (S_ISREG(status.st_mode))
			put_known(collection, target, REPORT_FILE, &status);
		else if (S_ISDIR(status.st_mode))
			put_known(collection, target, REPORT_DIRECTORY, &status);
	}
	free(target);
}

static void put_parent(struct collection *collection, const char *path, size_t length)
{
	char parent[REPORT_PATH_BYTES_MAX + 1];
	struct stat status;
	memcpy(parent, path, length);
	parent[length] = '\0';
	if (lstat(parent, &status) < 0)
		return;
	if (S_ISDIR(status.st_mode))
		put_known(collection, parent, REPORT_DIRECTORY, &status);
	else if (S_ISLNK(status.st_mode))
		put_target(collection, parent);
}

static void try_path(struct collection *collection, const char *path)
{
	struct stat status;
	const char *slash = strrchr(path, '/');
	size_t length = strlen(path);
	if (length == 0 || length > REPORT_PATH_BYTES_MAX)
		return;
	if (lstat(path, &status) < 0) {
		if (slash != NULL && slash > path)
			put_parent(collection, path, (size_t)(slash - path));
	} else if (S_ISREG(status.st_mode)) {
		put_known(collection, path, REPORT_FILE, &status);
	} else if (S_ISDIR(status.st_mode)) {
		put_known(collection, path, REPORT_DIRECTORY, &status);
	} else if (S_ISLNK(status.st_mode)) {
		put_known(collection, path, REPORT_FILE, &status);
		put_target(collection, path);
	}
}

static void try_word(struct collection *collection, const char *word)
{
	const char *value = strchr(word, '=');
	if (value != NULL)
		try_path(collection, value + 1);
	if (word[0] != '-')
		try_path(collection, word);
	else if (word[1] != '\0' && word[1] != '-')
		try_path(collection, word + 2);
}

static void try_line(struct collection *collection, const char *line)
{
	char *copy = strdup(line);
	char *rest = NULL;
	if (copy == NULL)
		return;
	size_t count = 0;
	for (char *word = strtok_r(copy, separators, &rest); word != NULL && count < LINE_WORDS_MAX;
	     word = strtok_r(NULL, separators, &rest)) {
		try_word(collection, word);
		count += 1;
	}
	free(copy);
}

void put_known_files(struct buffer *buffer, char *const words[], dev_t device)
{
	struct collection collection = {.buffer = buffer, .device = device};
	/* A program's name without a slash is searched in PATH; with one, it is a path like the others. */
	if (strchr(words[0], '/') != NULL)
		try_path(&collection, words[0]);
	for (char *const *word = words + 1; *word != NULL; word += 1) {
		/* Names of files may contain blanks, so try the whole argument first. */
		try_word(&collection, *word);
		if (strpbrk(*word, separators) != NULL)
			try_line(&collection, *word);
	}
}
