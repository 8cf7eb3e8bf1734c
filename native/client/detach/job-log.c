/* Appends to a job's log. */
#include "job-log.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
	PATH_BYTES = 64,
	/* The space that a log leaves free. It exceeds what src/job-service/dispatch.ts needs to start a job. */
	RESERVE_BYTES = 20 << 20,
	/* The size up to which a log may use that space, so that a verbose job silences no other. */
	SMALL_LOG_BYTES = 64 << 10,
};

static void open_log(struct job_log *log)
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "logs/%s", log->task);
	mkdirat(log->directory, "logs", 0700);
	mkdirat(log->directory, path, 0700);
	snprintf(path, sizeof path, "logs/%s/%" PRIu64, log->task, log->segment);
	/* systemd-tmpfiles spares a file that has the sticky bit. */
	log->file = openat(log->directory, path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, S_ISVTX | 0600);
}

static bool has_room(int file, size_t length)
{
	struct statvfs disk;
	/* Some filesystems do not report their size. */
	if (fstatvfs(file, &disk) < 0 || disk.f_blocks == 0)
		return true;
	return (uint64_t)disk.f_bavail * disk.f_frsize >= RESERVE_BYTES + length ||
	       lseek(file, 0, SEEK_END) + (off_t)length <= SMALL_LOG_BYTES;
}

void job_log_append(struct job_log *log, const char *text, size_t length)
{
	if (log->file < 0)
		open_log(log);
	while (length > 0) {
		ssize_t written = has_room(log->file, length) ? write(log->file, text, length) : -1;
		if (written <= 0) {
			log->is_incomplete = true;
			return;
		}
		text += written;
		length -= (size_t)written;
	}
}
