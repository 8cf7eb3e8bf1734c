/*
 * Waits until the local node sees the files that a remote command changed, and enforces --coherence-timeout.
 */
#include "coherence.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#include "clock.h"
#include "coherence-barrier.h"
#include "diagnostic.h"
#include "file-report.h"
#include "memory.h"
#include "worker.h"

static const char *display_path(const char *path)
{
	return strcmp(path, ".") == 0 ? "the current directory" : path;
}

bool run_with_coherence_timeout(const struct options *options, const char *_Atomic *current_path,
                                void (*work)(void *argument), void *argument)
{
	/* Static, because the thread may keep running after a timeout, until the process exits. */
	static struct worker worker;
	enum worker_state state = WORKER_RUNNING;
	if (!worker_start(&worker, work, argument)) {
		print_diagnostic("cannot run the coherence barrier: %s", strerror(errno));
		return false;
	}
	worker_set_timeout(&worker, options->coherence_timeout_ms);
	while (state != WORKER_DONE && state != WORKER_TIMED_OUT) {
		struct pollfd done = {.fd = worker.done_eventfd, .events = POLLIN};
		poll(&done, 1, ms_until(worker_due_ms(&worker)));
		state = worker_poll(&worker);
		if (state == WORKER_SLOW && !options->is_quiet)
			print_diagnostic("waiting for %s", display_path(*current_path));
	}
	if (state == WORKER_TIMED_OUT)
		print_diagnostic("%s: the filesystem did not respond within %.1f s (--coherence-timeout)",
		                 display_path(*current_path), (double)options->coherence_timeout_ms / 1000);
	return state == WORKER_DONE;
}

enum { MISMATCHES_SHOWN_MAX = 5 };

/* The state of the coherence barrier that runs after a command. */
struct coherence_check {
	const struct options *options;
	const char *node;
	struct buffer *reports;
	struct barrier barrier;
	/*
	 * Storage for NUL-terminated copies of the paths in `reports`. Never freed, because the main thread may
	 * be printing one of the paths.
	 */
	char *paths;
	size_t failures;
};

static void print_mismatch(struct coherence_check *check, const struct file_report *expected,
                           const struct file_report *seen)
{
	char expected_text[REPORT_DESCRIPTION_BYTES], seen_text[REPORT_DESCRIPTION_BYTES];
	check->failures += 1;
	if (check->failures > MISMATCHES_SHOWN_MAX)
		return;
	describe_report(expected, expected_text);
	describe_report(seen, seen_text);
	print_diagnostic("%s differs between the local node and %s: expected %s, found %s, after %.1f s "
	                 "(--coherence-timeout)",
	                 expected->path, check->node, expected_text, seen_text,
	                 (double)check->options->coherence_timeout_ms / 1000);
}

static void wait_for_reported_file(struct coherence_check *check, const struct file_report *report)
{
	struct file_report seen;
	switch (report->kind) {
	case REPORT_UNKNOWN:
		check->failures += 1;
		print_diagnostic("%s: cannot determine which files the command changed in %s: "
		                 "the filesystem is not responding on that node",
		                 check->node, report->path);
		break;
	case REPORT_NEWEST_CTIME:
		break;
	case REPORT_SUBTREE_CHANGED:
		barrier_revalidate_entries(&check->barrier, report->path);
		break;
	default:
		if (!barrier_wait(&check->barrier, report, &seen))
			print_mismatch(check, report, &seen);
		else if (report->kind == REPORT_DIRECTORY)
			barrier_revalidate(&check->barrier, report->path, AT_SYMLINK_NOFOLLOW, &seen);
	}
}

static void wait_for_reported_files(void *argument)
{
	struct coherence_check *check = argument;
	struct buffer *reports = check->reports;
	struct file_report report;
	size_t length;
	/* Every encoded report is longer than its path, so the size of the reports is enough for all paths. */
	char *path = check->paths = allocate(1, buffer_length(reports) + 1);
	barrier_revalidate(&check->barrier, ".", AT_SYMLINK_NOFOLLOW, &report);
	while ((length = read_report(buffer_front(reports), buffer_length(reports), &report)) > 0) {
		report.path = memcpy(path, report.path, report.path_length);
		path += report.path_length + 1;
		wait_for_reported_file(check, &report);
		buffer_consume(reports, length);
	}
}

void wait_for_coherence(const struct options *options, const char *node, struct buffer *reports,
                        struct outcome *outcome)
{
	static struct coherence_check check;
	uint64_t limit_ms = options->coherence_timeout_ms;
	check = (struct coherence_check){
		.options = options,
		.node = node,
		.reports = reports,
		.barrier.deadline_ms = limit_ms == 0 ? NEVER : now_ms() + (int64_t)limit_ms,
		.barrier.current_path = ".",
	};
	if (!run_with_coherence_timeout(options, &check.barrier.current_path, wait_for_reported_files,
	                                &check))
		check.failures = 1;
	if (check.failures > MISMATCHES_SHOWN_MAX)
		print_diagnostic("and %zu more files", check.failures - MISMATCHES_SHOWN_MAX);
	if (check.failures > 0)
		outcome_override_success(outcome, EXIT_INCOHERENT);
}
