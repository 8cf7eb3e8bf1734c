/* Keeps the paths and identities of the temporary directories. */
#include "temporary-directories.h"

#include <fcntl.h>
#include <stdlib.h>

#include "server/inodes/file-status.h"
#include "server/inodes/paths.h"
#include "wire/wire.h"

/* The directories that exist. They are constant once workers run. */
static struct temporary_directory {
	char path[PATH_MAX];
	struct statx status;
} directories[2];
static size_t directory_count;

void resolve_temporary_directories(void)
{
	static const char *const names[] = {"/tmp", "/var/tmp"};
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i += 1) {
		struct temporary_directory *next = &directories[directory_count];
		if (realpath(names[i], next->path) != NULL &&
		    stat_file_with_flags(AT_FDCWD, next->path, AT_STATX_DONT_SYNC, &next->status) == 0)
			directory_count += 1;
	}
}

const char *find_temporary_part(const char *path)
{
	const char *rest = NULL;
	for (size_t i = 0; rest == NULL && i < directory_count; i += 1)
		rest = path_below(path, directories[i].path);
	return rest;
}

bool is_temporary(const struct inode *inode)
{
	char path[PATH_MAX];
	/* The root of a mount has no dentry. */
	if (inode->mount != NULL && inode->descriptor >= 0)
		return inode_path(inode, path) && find_temporary_part(path) != NULL;
	if (inode->mount != NULL)
		return (inode->remote.hints & HINT_TEMPORARY) != 0;
	for (const struct dentry *each = inode->dentries.first; each != NULL; each = each->aliases.next)
		if (each->directory->remote.hints & HINT_TEMPORARY)
			return true;
	for (size_t i = 0; i < directory_count; i += 1)
		if (is_same_file(&inode->status, &directories[i].status))
			return true;
	return false;
}
