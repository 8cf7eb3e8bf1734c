/* Follows a path one component at a time, because realpath(3) neither shows the way nor accepts a new file. */
#include "runtime-path.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "kernel-abi.h"

enum { SYMLINKS_MAX = 40 };

static bool is_within(const char *path, const char *directory)
{
	size_t length = strlen(directory);
	return strncmp(path, directory, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

bool is_in_runtime_directory(const char *path)
{
	return (is_within(path, "/run") && !is_within(path, "/run/media")) || is_within(path, "/dev/shm");
}

/* Appends `length` bytes to a path. Returns false if they do not fit. */
static bool append(char path[PATH_MAX], const char *text, size_t length)
{
	size_t start = strlen(path);
	if (start + length >= PATH_MAX)
		return false;
	memcpy(path + start, text, length);
	path[start + length] = '\0';
	return true;
}

static void remove_last_component(char *path)
{
	char *slash = strrchr(path, '/');
	if (slash != NULL)
		*slash = '\0';
}

/* Moves the first component of `*rest` to `path`, in which the root is empty. Returns false if it does not fit. */
static bool take_component(char path[PATH_MAX], const char **rest)
{
	const char *name = *rest + strspn(*rest, "/");
	size_t length = strcspn(name, "/");
	*rest = name + length;
	if (length > 2 || strspn(name, ".") < length)
		return append(path, "/", 1) && append(path, name, length);
	if (length == 2)
		remove_last_component(path);
	return true;
}

bool follow_path(const char *base, const char *path, struct runtime_path *result)
{
	static char pending[PATH_MAX], link[PATH_MAX];
	char *target = result->target;
	bool exists = true;
	result->entry[0] = target[0] = '\0';
	if (path[0] != '/' && strcmp(base, "/") != 0)
		append(target, base, strlen(base));
	for (int link_count = 0; *path != '\0' && take_component(target, &path);) {
		/* These are the node's own by design, wherever they lead locally. */
		if (is_within(target, "/proc") || is_within(target, "/etc/resolv.conf"))
			break;
		if (result->entry[0] == '\0' && is_in_runtime_directory(target))
			append(strcpy(result->entry, target), path, strlen(path));
		/* /run was only the way to the removable disks. */
		if (strcmp(target, "/run/media") == 0 && is_within(result->entry, target))
			result->entry[0] = '\0';
		if (!exists || target[0] == '\0')
			continue;
		ssize_t length = readlink(target, link, sizeof link - 1);
		exists = length > 0 || errno == EINVAL;
		if (length <= 0)
			continue;
		link[length] = '\0';
		if (++link_count > SYMLINKS_MAX || !append(link, path, strlen(path)))
			break;
		remove_last_component(target);
		if (link[0] == '/')
			target[0] = '\0';
		path = strcpy(pending, link);
	}
	return result->entry[0] != '\0';
}

bool has_runtime_name(const char *path)
{
	return strstr(path, "run") != NULL || strstr(path, "shm") != NULL;
}

/* Rules most paths out with one lookup. Before Linux 5.6, it always returns true. */
static bool may_have_symlink(const char *path)
{
	struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS};
	int opened = (int)syscall(NR_OPENAT2, AT_FDCWD, path, &how, sizeof how);
	if (opened >= 0)
		close(opened);
	return opened < 0 && errno != ENOENT;
}

bool may_be_runtime_path(const char *path)
{
	return has_runtime_name(path) || may_have_symlink(path);
}
