/* What a node may do with files that the caller may use here. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fuse.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "export-policy.h"
#include "system-directories.h"

enum area {
	/* Such as /srv. */
	AREA_OTHER,
	AREA_SYSTEM,
	AREA_OWN,
};

static bool is_in(const char *path, const char *directory)
{
	size_t length = strlen(directory);
	return strncmp(path, directory, length) == 0 && (path[length] == '/' || path[length] == '\0');
}

/* Programs leave files there that only they may read. */
static bool is_temporary(const char *path)
{
	return is_in(path, "/tmp") || is_in(path, "/var/tmp");
}

bool is_in_system(const char *path)
{
	size_t length = strcspn(path + 1, "/");
	const char *const *name = system_directories;
	while (*name != NULL && (strlen(*name) != length || memcmp(*name, path + 1, length) != 0))
		name += 1;
	return *name != NULL && !is_temporary(path);
}

static enum area area_at(const struct shown *shown, const char *path)
{
	/* Too deep a directory has no path. */
	if (path[0] != '/')
		return AREA_SYSTEM;
	for (unsigned i = 0; i < shown->own.count; i += 1)
		if (is_in(path, shown->own.all[i]))
			return AREA_OWN;
	if (is_temporary(path))
		return AREA_OWN;
	return is_in_system(path) ? AREA_SYSTEM : AREA_OTHER;
}

static enum area area_of(const struct shown *shown, const struct file *file)
{
	char path[PATH_MAX];
	/* That of a file that was removed tells where it was. */
	path_of(file, path);
	return area_at(shown, path);
}

int check_use(const struct shown *shown, const struct file *file, mode_t right)
{
	if (getuid() != 0 || (file->cached.stx_mode & right) != 0 || file->is_made)
		return 0;
	enum area area = area_of(shown, file);
	bool is_of_root = area == AREA_OTHER && file->cached.stx_uid == 0;
	return area == AREA_OWN || is_of_root ? 0 : EACCES;
}

int check_change(const struct shown *shown, const struct file *file)
{
	if (file->is_ssh || file->is_below_ssh)
		return EACCES;
	return area_of(shown, file) == AREA_SYSTEM ? EROFS : check_use(shown, file, S_IROTH);
}

/* Who may not read what has the name may neither remove nor replace it. */
static int check_named(const struct shown *shown, const struct file *directory, const char *name)
{
	struct file file = {.descriptor = -1};
	if (getuid() == 0)
		file.descriptor = openat(directory->descriptor, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	if (file.descriptor < 0)
		return 0;
	bool is_known = statx(file.descriptor, "", AT_EMPTY_PATH, STATX_BASIC_STATS, &file.cached) == 0;
	mode_t right = S_ISDIR(file.cached.stx_mode) ? S_IXOTH : S_IROTH;
	int error = is_known ? check_use(shown, &file, right) : errno;
	close(file.descriptor);
	return error;
}

int check_name_change(const struct shown *shown, const struct file *directory, const char *name)
{
	char path[NAME_MAX + 2];
	snprintf(path, sizeof path, "/%s", name);
	bool is_system = directory->nodeid == FUSE_ROOT_ID && is_in_system(path);
	if (is_ssh(shown, directory, name))
		return EACCES;
	int error = is_system ? EROFS : check_change(shown, directory);
	return error != 0 ? error : check_named(shown, directory, name);
}

int check_move(const struct shown *shown, const char *from, const char *to)
{
	enum area area = area_at(shown, from);
	bool is_allowed = area == area_at(shown, to);
	/* A directory in which the caller works may be below the new path. Others must not take its place. */
	for (unsigned i = 0; i < shown->own.count && area != AREA_OWN; i += 1)
		is_allowed = is_allowed && !is_in(shown->own.all[i], to);
	return is_allowed || (getuid() != 0 && area != AREA_SYSTEM) ? 0 : EXDEV;
}

/* Those of the kernel have no size. */
static bool is_of_kernel(const struct statfs *status)
{
	switch (status->f_type) {
	case TMPFS_MAGIC:
	case RAMFS_MAGIC:
	case AUTOFS_SUPER_MAGIC:
	case FUSE_SUPER_MAGIC:
		return false;
	default:
		return status->f_blocks == 0;
	}
}

int check_file_system(const struct file *directory, const char *name, const struct statx *status)
{
	struct statfs file_system;
	if (status->stx_dev_major == directory->cached.stx_dev_major &&
	    status->stx_dev_minor == directory->cached.stx_dev_minor)
		return 0;
	int descriptor = openat(directory->descriptor, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	int error = descriptor < 0 || fstatfs(descriptor, &file_system) < 0 ? errno : 0;
	if (descriptor >= 0)
		close(descriptor);
	return error == 0 && is_of_kernel(&file_system) ? EACCES : error;
}
