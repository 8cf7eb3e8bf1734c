/* Asks the kernel for the paths of open inodes, which follow renames. */
#include "paths.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "file-status.h"

bool inode_path(const struct inode *inode, char *path)
{
	static const char suffix[] = " (deleted)";
	struct stat status;
	ssize_t length = readlink(proc_fd_path(inode).text, path, PATH_MAX - 1);
	path[length > 0 ? length : 0] = '\0';
	char *end = length < (ssize_t)sizeof suffix ? NULL : path + length - (sizeof suffix - 1);
	if (end == NULL || strcmp(end, suffix) != 0)
		return length > 0;
	/* The suffix may also be part of the name. */
	struct statx named;
	if (stat_file(AT_FDCWD, path, &named) == 0 && is_same_file(&named, &inode->status))
		return true;
	*end = '\0';
	return fstat(inode->descriptor, &status) == 0 && status.st_nlink > 0;
}

bool entry_path(const struct inode *directory, const char *name, char *path)
{
	bool has_path = inode_path(directory, path);
	if (path[0] == '\0')
		return false;
	size_t length = strcmp(path, "/") == 0 ? 0 : strlen(path);
	path[length] = '/';
	strcpy(path + length + 1, name);
	return has_path;
}

struct fd_path proc_fd_path(const struct inode *inode)
{
	struct fd_path path;
	snprintf(path.text, sizeof path.text, "/proc/self/fd/%d", inode->descriptor);
	return path;
}

const char *path_below(const char *path, const char *directory)
{
	size_t length = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
	bool is_below =
		strncmp(path, directory, length) == 0 && (path[length] == '/' || path[length] == '\0');
	return is_below ? path + length : NULL;
}
