#include "private-directory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char temporary_prefix[] = "/tmp/dsh-";

static bool is_private(const struct stat *status)
{
	return S_ISDIR(status->st_mode) && status->st_uid == getuid() && (status->st_mode & 0777) == 0700;
}

static void find_path(enum own_kind kind, char path[PATH_MAX])
{
	struct stat status;
	const char *login = kind == OWN_RUNTIME ? getenv("XDG_RUNTIME_DIR") : NULL;
	if (login != NULL && login[0] == '/' && lstat(login, &status) == 0 && is_private(&status))
		snprintf(path, PATH_MAX, "%s/dsh", login);
	else if (kind == OWN_PERSISTENT)
		snprintf(path, PATH_MAX, "/var/tmp/dsh-%u", getuid());
	else
		name_temporary_directory(getuid(), path);
}

static void explain_refusal(struct own_directory *own, const struct stat *status)
{
	if (!S_ISDIR(status->st_mode))
		snprintf(own->problem, sizeof own->problem, "%s is not a directory; remove it", own->path);
	else if (status->st_uid != getuid())
		snprintf(own->problem, sizeof own->problem,
		         "%s belongs to user %u, not to you (%u); remove it", own->path, status->st_uid,
		         getuid());
	else
		snprintf(own->problem, sizeof own->problem,
		         "%s has mode 0%o; expected 0700: check its contents, then chmod 700 %s", own->path,
		         status->st_mode & 0777, own->path);
}

static int open_private(struct own_directory *own, enum own_access access)
{
	struct stat status;
	/* With O_PATH, this opens a symbolic link itself, so the check below sees what was opened. */
	const int flags = O_PATH | O_NOFOLLOW | O_CLOEXEC;
	int directory = open(own->path, flags);
	if (directory < 0 && errno == ENOENT && access == OWN_CREATE) {
		/* chmod, because a umask such as 0277 also removes the owner's permissions. */
		if (mkdir(own->path, 0700) == 0 ? chmod(own->path, 0700) == 0 : errno == EEXIST)
			directory = open(own->path, flags);
	}
	bool is_known = directory >= 0 && fstat(directory, &status) == 0;
	if (is_known && is_private(&status))
		return directory;
	int error = is_known ? EEXIST : errno;
	if (is_known)
		explain_refusal(own, &status);
	else
		snprintf(own->problem, sizeof own->problem, "cannot use %s: %s", own->path, strerror(error));
	if (directory >= 0)
		close(directory);
	errno = error;
	return -1;
}

int open_own_directory(struct own_directory *own, enum own_kind kind, const char *subdirectory,
                       enum own_access access)
{
	find_path(kind, own->path);
	int directory = open_private(own, access);
	if (directory < 0 || subdirectory == NULL)
		return directory;
	close(directory);
	size_t length = strlen(own->path);
	snprintf(own->path + length, sizeof own->path - length, "/%s", subdirectory);
	return open_private(own, access);
}

const char *name_temporary_directory(uid_t user, char path[OWN_NAME_BYTES])
{
	snprintf(path, OWN_NAME_BYTES, "%s%u", temporary_prefix, user);
	return path;
}

bool is_temporary_directory(const char *path)
{
	if (strncmp(path, temporary_prefix, strlen(temporary_prefix)) != 0)
		return false;
	const char *user = path + strlen(temporary_prefix);
	return user[strspn(user, "0123456789")] == '\0';
}
