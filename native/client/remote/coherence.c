#include "coherence.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "coherence-barrier.h"
#include "clock.h"
#include "diagnostic.h"
#include "request/fields.h"
#include "file-report.h"
#include "frame.h"
#include "memory.h"
#include "mount-kind.h"
#include "worker.h"

static const char *awaited_path(const char *path)
{
	return strcmp(path, ".") == 0 ? "the current directory" : path;
}

bool have_patience(const struct options *options, const char *_Atomic *awaited, void (*work)(void *argument),
                   void *argument)
{
	/* Static, because the work may continue after we give up, until the process ends. */
	static struct worker worker;
	enum worker_state state = WORK_GOES_ON;
	if (!worker_start(&worker, work, argument)) {
		complain("cannot check the files: %s", strerror(errno));
		return false;
	}
	worker_await(&worker, options->coherence_ms);
	while (state != WORK_IS_DONE && state != WORK_HANGS) {
		struct pollfd done = {.fd = worker.done, .events = POLLIN};
		poll(&done, 1, ms_until(worker_due_ms(&worker)));
		state = worker_look(&worker);
		if (state == WORK_IS_SLOW && !options->is_quiet)
			complain("waiting for %s", awaited_path(*awaited));
	}
	if (state == WORK_HANGS)
		complain("%s: the file system did not answer within %.1f s (--coherence-timeout)",
		         awaited_path(*awaited), (double)options->coherence_ms / 1000);
	return state == WORK_IS_DONE;
}

enum { COMPLAINTS_MAX = 5 };

bool put_coherence(struct buffer *buffer, const struct options *options, enum mount_kind mount)
{
	struct stat status;
	if (options->coherence == COHERENCE_OFF || stat(".", &status) < 0)
		return false;
	/*
	 * The files may be local here because this machine is the file server. Its NFS clients must
	 * still check them.
	 */
	bool is_server = options->coherence == COHERENCE_AUTO && mount == MOUNT_LOCAL;
	put_number(buffer, is_server ? TAG_COHERENCE_ON_NETWORK_MS : TAG_COHERENCE_MS, options->coherence_ms);
	if (mount == MOUNT_NFS)
		put_number(buffer, TAG_DIRECTORY_INODE, status.st_ino);
	put_known_files(buffer, options->command, status.st_dev);
	/*
	 * On a file server, nothing needs checking after the command: the nodes' changes are
	 * already on its own disk.
	 */
	return !is_server;
}

struct settlement {
	const struct options *options;
	const char *node;
	struct buffer *reports;
	struct barrier barrier;
	/*
	 * The paths of the reports, each with a NUL. Never freed, because the thread that informs the
	 * user may be reading one.
	 */
	char *paths;
	size_t failures;
};

static void complain_of(struct settlement *settlement, const struct file_report *expected,
                        const struct file_report *seen)
{
	char wanted[DESCRIPTION_BYTES], found[DESCRIPTION_BYTES];
	settlement->failures += 1;
	if (settlement->failures > COMPLAINTS_MAX)
		return;
	describe_report(expected, wanted);
	describe_report(seen, found);
	complain("%s is not the same here as on %s: expected %s, found %s, after %.1f s "
	         "(--coherence-timeout)",
	         expected->path, settlement->node, wanted, found,
	         (double)settlement->options->coherence_ms / 1000);
}

static void settle_report(struct settlement *settlement, const struct file_report *report)
{
	struct file_report seen;
	switch (report->kind) {
	case REPORT_UNKNOWN:
		settlement->failures += 1;
		complain("%s: cannot tell which files the command changed in %s: "
		         "the file system there does not answer",
		         settlement->node, report->path);
		break;
	case REPORT_STAMP:
		break;
	case REPORT_ALL_WITHIN:
		barrier_ask_within(&settlement->barrier, report->path);
		break;
	default:
		if (!barrier_await(&settlement->barrier, report, &seen))
			complain_of(settlement, report, &seen);
		else if (report->kind == REPORT_DIRECTORY)
			barrier_ask(&settlement->barrier, report->path, &seen);
	}
}

static void settle(void *argument)
{
	struct settlement *settlement = argument;
	struct buffer *reports = settlement->reports;
	struct file_report report;
	size_t length;
	/* A report is longer than its path. */
	char *path = settlement->paths = allocate(1, buffer_length(reports) + 1);
	barrier_ask(&settlement->barrier, ".", &report);
	while ((length = read_report(buffer_front(reports), buffer_length(reports), &report)) > 0) {
		report.path = memcpy(path, report.path, report.path_length);
		path += report.path_length + 1;
		settle_report(settlement, &report);
		buffer_consume(reports, length);
	}
}

void coherence_settle(const struct options *options, const char *node, struct buffer *reports,
                      struct outcome *outcome)
{
	static struct settlement settlement;
	uint64_t limit_ms = options->coherence_ms;
	settlement = (struct settlement){
		.options = options,
		.node = node,
		.reports = reports,
		.barrier.deadline_ms = limit_ms == 0 ? NEVER : now_ms() + (int64_t)limit_ms,
		.barrier.awaited = ".",
	};
	if (!have_patience(options, &settlement.barrier.awaited, settle, &settlement))
		settlement.failures = 1;
	if (settlement.failures > COMPLAINTS_MAX)
		complain("and %zu more files", settlement.failures - COMPLAINTS_MAX);
	if (settlement.failures > 0)
		outcome_deny_success(outcome, EXIT_INCOHERENT);
}
