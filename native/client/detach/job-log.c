/* Appends to a job's log, and rotates its segments. */
#include "job-log.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "descriptors.h"

enum { TAIL_SEGMENTS = 3, PATH_BYTES = 64 };

static void open_segment(struct job_log *log)
{
	char path[PATH_BYTES];
	snprintf(path, sizeof path, "logs/%s", log->task);
	mkdirat(log->directory, "logs", 0700);
	mkdirat(log->directory, path, 0700);
	if (log->segment > TAIL_SEGMENTS) {
		snprintf(path, sizeof path, "logs/%s/%" PRIu64, log->task, log->segment - TAIL_SEGMENTS);
		unlinkat(log->directory, path, 0);
	}
	snprintf(path, sizeof path, "logs/%s/%" PRIu64, log->task, log->segment);
	log->file = openat(log->directory, path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

void job_log_append(struct job_log *log, const char *text, size_t length)
{
	while (length > 0) {
		if (log->file < 0)
			open_segment(log);
		off_t room = (off_t)(log->limit_bytes / (1 + TAIL_SEGMENTS)) - lseek(log->file, 0, SEEK_END);
		if (room <= 0) {
			close_descriptor(&log->file);
			log->segment += 1;
			continue;
		}
		ssize_t written = write(log->file, text, length < (size_t)room ? length : (size_t)room);
		if (written <= 0) {
			log->is_incomplete = true;
			return;
		}
		text += written;
		length -= (size_t)written;
	}
}
