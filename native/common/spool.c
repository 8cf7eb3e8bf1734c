/* Stores a spool's bytes, within its limit and a share of the free disk space. */
#include "spool.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "frame.h"
#include "private-directory.h"

enum {
	/* The size at which the tail is written to the file. */
	TAIL_BYTES_MAX = 256 * 1024,
	/*
	 * The divisor that limits the file to a fraction of the space that is still free. However many spools
	 * there are, they therefore stop growing before the disk is full.
	 */
	FREE_SPACE_DIVISOR = 10,
};

size_t spool_length(const struct spool *spool)
{
	return (size_t)(spool->written_bytes - spool->read_bytes) + buffer_length(&spool->tail);
}

static bool create_file(struct spool *spool)
{
	struct private_directory directory;
	char path[PATH_MAX + 16];
	int descriptor = open_private_directory(&directory, PRIVATE_PERSISTENT, NULL, PRIVATE_CREATE);
	if (descriptor < 0)
		return false;
	close(descriptor);
	/* The filesystems of some containers lack O_TMPFILE. */
	snprintf(path, sizeof path, "%s/spool.XXXXXX", directory.path);
	spool->file = mkostemp(path, O_CLOEXEC);
	spool->has_file = spool->file >= 0;
	if (spool->has_file)
		unlink(path);
	return spool->has_file;
}

/* Returns true if the file may take `length` more bytes. */
static bool has_space(const struct spool *spool, size_t length)
{
	struct statvfs disk;
	struct rlimit limit;
	if (fstatvfs(spool->file, &disk) < 0 || getrlimit(RLIMIT_FSIZE, &limit) < 0)
		return false;
	uint64_t file_bytes = MIN(spool->written_bytes + length, SPOOL_BYTES_MAX);
	uint64_t free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
	/* Beyond `ulimit -f`, a write would kill the process with SIGXFSZ. */
	return file_bytes <= free_bytes / FREE_SPACE_DIVISOR && file_bytes <= limit.rlim_cur;
}

/* Returns how many of `length` bytes lie before the end of the ring. */
static size_t limit_to_ring(uint64_t position, size_t length)
{
	return MIN(length, SPOOL_BYTES_MAX - position % SPOOL_BYTES_MAX);
}

bool spool_make_room(struct spool *spool)
{
	while (buffer_length(&spool->tail) >= TAIL_BYTES_MAX) {
		size_t length = limit_to_ring(spool->written_bytes, buffer_length(&spool->tail));
		if (spool_length(spool) >= SPOOL_BYTES_MAX || !(spool->has_file || create_file(spool)) ||
		    !has_space(spool, length))
			return false;
		ssize_t written = pwrite(spool->file, buffer_front(&spool->tail), length,
		                         (off_t)(spool->written_bytes % SPOOL_BYTES_MAX));
		if (written <= 0)
			return false;
		spool->written_bytes += (size_t)written;
		buffer_consume(&spool->tail, (size_t)written);
	}
	return true;
}

void spool_append(struct spool *spool, const void *bytes, size_t length)
{
	buffer_append(&spool->tail, bytes, length);
}

static ssize_t read_file(struct spool *spool, void *bytes, size_t length)
{
	length = limit_to_ring(spool->read_bytes, MIN(length, spool->written_bytes - spool->read_bytes));
	ssize_t count = pread(spool->file, bytes, length, (off_t)(spool->read_bytes % SPOOL_BYTES_MAX));
	if (count <= 0)
		return -1;
	spool->read_bytes += (size_t)count;
	return count;
}

ssize_t spool_read(struct spool *spool, void *bytes, size_t length)
{
	if (spool->read_bytes < spool->written_bytes)
		return read_file(spool, bytes, length);
	length = MIN(length, buffer_length(&spool->tail));
	memcpy(bytes, buffer_front(&spool->tail), length);
	buffer_consume(&spool->tail, length);
	return (ssize_t)length;
}

void spool_free(struct spool *spool)
{
	if (spool->has_file)
		close(spool->file);
	buffer_free(&spool->tail);
	*spool = (struct spool){0};
}
