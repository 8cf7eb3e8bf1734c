/* Opens the caller's stdin by its path, or creates a copy of it. */
#include "input-file.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "descriptors.h"

static struct timespec get_mtime(const struct input_file_status *file)
{
	return (struct timespec){(time_t)file->mtime_seconds, (long)file->mtime_nanoseconds};
}

/*
 * Returns whether `status` describes the caller's file. The agent sends only a path that means the same on both
 * nodes, but the file may have been replaced since, or a network filesystem may show an older version.
 */
static bool is_same_file(const struct input_file_status *file, const struct stat *status)
{
	const struct timespec *seen = &status->st_mtim, wanted = get_mtime(file);
	bool is_older =
		seen->tv_sec != wanted.tv_sec ? seen->tv_sec < wanted.tv_sec : seen->tv_nsec < wanted.tv_nsec;
	return S_ISREG(status->st_mode) && status->st_ino == file->inode && !is_older;
}

static int open_by_path(const struct input_file_status *file, const char *path)
{
	struct stat status;
	int access_mode = file->flags & O_ACCMODE;
	/*
	 * The supervisor has capabilities in its user namespace, so open(2) would succeed for a file that the
	 * file server then refuses to read. access(2) ignores them.
	 */
	if (access(path, (access_mode == O_WRONLY ? 0 : R_OK) | (access_mode == O_RDONLY ? 0 : W_OK)) < 0)
		return -1;
	/* O_NONBLOCK keeps a named pipe that has taken the file's place from blocking the call. */
	int opened = open(path, file->flags | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	if (opened < 0)
		return -1;
	if (fstat(opened, &status) == 0 && is_same_file(file, &status) &&
	    fcntl(opened, F_SETFL, file->flags) == 0 &&
	    lseek(opened, (off_t)file->offset, SEEK_SET) == (off_t)file->offset)
		return opened;
	close(opened);
	return -1;
}

/*
 * Returns a descriptor for a copy of the file in memory, or -1. The copy is sealed, so that a write fails
 * instead of being lost, even one through /dev/stdin.
 */
static int open_copy(const struct input_file_status *file, struct field_value content)
{
	int copy = memfd_create("stdin", MFD_CLOEXEC | MFD_ALLOW_SEALING);
	if (copy < 0)
		return -1;
	bool is_complete = write(copy, content.bytes, content.length) == (ssize_t)content.length &&
	                   fcntl(copy, F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_GROW | F_SEAL_SHRINK) == 0;
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", copy);
	int opened = is_complete ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (lseek(opened, (off_t)file->offset, SEEK_SET) < 0)
		close_descriptor(&opened);
	/* Programs such as gzip record these attributes. */
	fchmod(copy, file->mode);
	futimens(copy, (struct timespec[]){get_mtime(file), get_mtime(file)});
	close(copy);
	return opened;
}

int open_input_file(const struct command *command, enum input_method *method)
{
	int opened =
		command->input_path != NULL ? open_by_path(&command->input_file, command->input_path) : -1;
	*method = INPUT_REOPENED;
	if (opened >= 0)
		return opened;
	opened = command->has_input_copy ? open_copy(&command->input_file, command->input_copy) : -1;
	*method = opened >= 0 ? INPUT_COPIED : INPUT_PIPED;
	return opened;
}
