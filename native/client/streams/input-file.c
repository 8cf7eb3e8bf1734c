/* Describes a regular file on stdin in the request, and applies the command's final file offset. */
#include "input-file.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "descriptors.h"
#include "fields.generated.h"
#include "memory.h"

/* The largest file that is copied into the request. A copy costs no more than dsh reads ahead from a pipe. */
enum { COPY_BYTES_MAX = STREAM_WINDOW_BYTES };

void input_file_inspect(struct input_file *file, int descriptor, const struct stat *status)
{
	off_t offset = S_ISREG(status->st_mode) ? lseek(descriptor, 0, SEEK_CUR) : -1;
	*file = (struct input_file){
		.descriptor = descriptor,
		.flags = fcntl(descriptor, F_GETFL),
		.is_present = offset >= 0,
		.status = *status,
		.offset = offset >= 0 ? offset : 0,
	};
}

void put_input_file(struct buffer *buffer, const struct input_file *file)
{
	struct input_file_status status = {
		.offset = (uint64_t)file->offset,
		.inode = file->status.st_ino,
		.mtime_seconds = (uint64_t)file->status.st_mtim.tv_sec,
		.mtime_nanoseconds = (uint32_t)file->status.st_mtim.tv_nsec,
		.mode = file->status.st_mode & 0777,
		.flags = (uint16_t)(file->flags & (O_ACCMODE | O_APPEND)),
	};
	put_command_input_file(buffer, status);
}

void put_input_path(struct buffer *buffer, const struct input_file *file)
{
	char path[PATH_MAX];
	struct stat status;
	read_symlink(AT_FDCWD, "/proc/self/fd/0", path, sizeof path);
	if (path[0] == '/' && lstat(path, &status) == 0 && status.st_dev == file->status.st_dev &&
	    status.st_ino == file->status.st_ino)
		put_request_stdin_path(buffer, path);
}

/* Returns whether this is a file like /proc/mounts, which has content although its size is 0. */
static bool has_unknown_size(const struct input_file *file)
{
	struct statfs filesystem;
	return file->status.st_size == 0 && fstatfs(file->descriptor, &filesystem) == 0 &&
	       filesystem.f_blocks == 0 && filesystem.f_type != TMPFS_MAGIC;
}

void put_input_copy(struct buffer *buffer, const struct input_file *file)
{
	if (file->status.st_size > COPY_BYTES_MAX || has_unknown_size(file))
		return;
	size_t size = (size_t)file->status.st_size, length = 0;
	uint8_t *content = allocate(size + 1, 1);
	ssize_t count = 0;
	while (length < size &&
	       (count = pread(file->descriptor, content + length, size - length, (off_t)length)) > 0)
		length += (size_t)count;
	if (count >= 0)
		put_request_stdin_copy(buffer, content, length);
	free(content);
}

const char *input_file_finish(const struct input_file *file, const struct input_result *result)
{
	struct stat status;
	/* If the command did not move the offset, leave it alone: the caller may have read on meanwhile. */
	if (!file->is_present || result->method == 0 || result->offset == file->offset)
		return NULL;
	lseek(file->descriptor, result->offset, SEEK_SET);
	if (result->method == INPUT_REOPENED || fstat(file->descriptor, &status) < 0 ||
	    result->offset >= status.st_size)
		return NULL;
	if (result->method == INPUT_PIPED)
		return "the node cannot open this file, so the command got a pipe and may have read ahead";
	bool has_missed_data =
		status.st_size > file->status.st_size && result->offset >= file->status.st_size;
	return has_missed_data ? "the node cannot open this file, so the command missed what was appended"
	                       : NULL;
}
