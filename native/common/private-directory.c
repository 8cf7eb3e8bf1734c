/* Locates, creates and verifies the per-user private directories. */
#include "private-directory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_private(const struct stat *status)
{
	return S_ISDIR(status->st_mode) && status->st_uid == getuid() && (status->st_mode & 0777) == 0700;
}

static void choose_path(enum private_directory_kind kind, char path[PATH_MAX])
{
	struct stat status;
	const char *runtime = kind == PRIVATE_RUNTIME ? getenv("XDG_RUNTIME_DIR") : NULL;
	if (runtime != NULL && runtime[0] == '/' && lstat(runtime, &status) == 0 && is_private(&status))
		snprintf(path, PATH_MAX, "%s/dsh", runtime);
	else if (kind == PRIVATE_PERSISTENT)
		snprintf(path, PATH_MAX, "/var/tmp/dsh-%u", getuid());
	else
		format_private_temporary_path(getuid(), path);
}

static void describe_unsafe_directory(struct private_directory *result, const struct stat *status)
{
	if (!S_ISDIR(status->st_mode))
		snprintf(result->problem, sizeof result->problem, "%s is not a directory; remove it",
		         result->path);
	else if (status->st_uid != getuid())
		snprintf(result->problem, sizeof result->problem,
		         "%s belongs to user %u, not to you (%u); remove it", result->path, status->st_uid,
		         getuid());
	else
		snprintf(result->problem, sizeof result->problem,
		         "%s has mode 0%o; expected 0700: check its contents, then chmod 700 %s",
		         result->path, status->st_mode & 0777, result->path);
}

static int open_and_verify(struct private_directory *result, enum missing_directory_action if_missing)
{
	struct stat status;
	/* With O_PATH, this opens a symbolic link itself, so the check below sees what was opened. */
	const int flags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
	int directory = open(result->path, flags);
	if (directory < 0 && errno == ENOENT && if_missing == PRIVATE_CREATE) {
		/* chmod is needed because a umask such as 0277 also removes the owner's permissions. */
		if (mkdir(result->path, 0700) == 0 ? chmod(result->path, 0700) == 0 : errno == EEXIST)
			directory = open(result->path, flags);
	}
	bool has_status = directory >= 0 && fstat(directory, &status) == 0;
	if (has_status && is_private(&status))
		return directory;
	int error = has_status ? EEXIST : errno;
	if (has_status)
		describe_unsafe_directory(result, &status);
	else
		snprintf(result->problem, sizeof result->problem, "cannot use %s: %s", result->path,
		         strerror(error));
	if (directory >= 0)
		close(directory);
	errno = error;
	return -1;
}

int open_private_directory(struct private_directory *result, enum private_directory_kind kind,
                           const char *subdirectory, enum missing_directory_action if_missing)
{
	choose_path(kind, result->path);
	int directory = open_and_verify(result, if_missing);
	if (directory < 0 || subdirectory == NULL)
		return directory;
	close(directory);
	size_t length = strlen(result->path);
	snprintf(result->path + length, sizeof result->path - length, "/%s", subdirectory);
	return open_and_verify(result, if_missing);
}

const char *format_private_temporary_path(uid_t user, char path[PRIVATE_TEMPORARY_PATH_BYTES])
{
	snprintf(path, PRIVATE_TEMPORARY_PATH_BYTES, "/tmp/dsh-%u", user);
	return path;
}
