/*
 * Runs the coherence barrier and the change tracker for one command, in a worker thread.
 *
 * A "file report" (file-report.h) is a snapshot of a file's attributes, such as its size and timestamps. The
 * barrier compares the client's report of a file with the report that this node produces. To "revalidate" a
 * path is to fetch its attributes from the NFS server, bypassing this node's cache.
 */
#include "coherence-check.h"

#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "clock.h"

/*
 * How long to wait for a missing working directory to appear. The wait is short, because the directory may not
 * be on a shared filesystem at all.
 */
enum { DIRECTORY_TIMEOUT_MS = 200 };

static void set_mismatch_failure(struct coherence_check *check, const struct file_report *expected,
                                 const struct file_report *seen)
{
	char expected_text[REPORT_DESCRIPTION_BYTES], seen_text[REPORT_DESCRIPTION_BYTES];
	describe_report(expected, expected_text);
	describe_report(seen, seen_text);
	failure_set(&check->failure, FAILURE_INCOHERENT,
	            "%s differs between the local and the remote node: expected %s, found %s, after %.1f s "
	            "(--coherence-timeout)",
	            expected->path, expected_text, seen_text, (double)check->command->coherence_ms / 1000);
}

static bool is_expected_directory(const struct command *command, const struct file_report *seen)
{
	return seen->kind == REPORT_DIRECTORY &&
	       (command->directory_inode == 0 || seen->inode == command->directory_inode);
}

/*
 * Revalidates the working directory, which may be new or may have replaced a directory of the same name. If the
 * directory remains missing or different, the supervisor reports an error later, when it launches the command.
 */
static void revalidate_working_directory(struct coherence_check *check)
{
	const struct command *command = check->command;
	struct file_report seen;
	barrier_revalidate(&check->barrier, command->directory, 0, &seen);
	if (is_expected_directory(command, &seen))
		return;
	struct barrier short_barrier = {.deadline_ms = now_ms() + DIRECTORY_TIMEOUT_MS};
	struct file_report expected = {.kind = REPORT_DIRECTORY, .path = command->directory};
	barrier_revalidate_from_root(&check->barrier, command->directory, &seen);
	barrier_wait(&short_barrier, &expected, &seen);
}

static void watch_directory(struct coherence_check *check, const char *directory)
{
	struct file_report seen;
	barrier_revalidate(&check->barrier, directory, 0, &seen);
	if (seen.kind == REPORT_ABSENT)
		barrier_revalidate_from_root(&check->barrier, directory, &seen);
	change_tracker_watch(&check->tracker, directory);
}

/*
 * Waits until this node sees the same version of `file` as the client does, and watches the file's directory.
 * Returns false and sets `check->failure` on a timeout.
 *
 * `last_watched` holds the directory that was watched last. Remembering that directory saves work, because most
 * files are in it or in the working directory, and so need no new watch.
 */
static bool wait_for_file(struct coherence_check *check, const struct file_report *file,
                          char last_watched[REPORT_PATH_BYTES_MAX + 1])
{
	char parent[REPORT_PATH_BYTES_MAX + 1];
	struct file_report seen;
	if (parent_directory(file->path, parent) && strcmp(parent, last_watched) != 0 &&
	    strcmp(parent, ".") != 0) {
		watch_directory(check, parent);
		strcpy(last_watched, parent);
	}
	if (barrier_wait(&check->barrier, file, &seen))
		return true;
	set_mismatch_failure(check, file, &seen);
	return false;
}

static void run_barrier(void *argument)
{
	struct coherence_check *check = argument;
	const struct command *command = check->command;
	char last_watched[REPORT_PATH_BYTES_MAX + 1] = "";
	revalidate_working_directory(check);
	/*
	 * Paths are relative to the working directory. If that directory is missing, the supervisor reports the
	 * error when it launches the command.
	 */
	if (chdir(command->directory) < 0)
		return;
	watch_directory(check, ".");
	for (size_t i = 0; i < command->argument_file_count; i += 1) {
		const struct field_value *field = &command->argument_files[i];
		struct file_report file;
		/* The report must fill its field, so that its path is NUL-terminated. */
		if (field->length == 0 || read_report(field->bytes, field->length, &file) != field->length)
			continue;
		if (file.kind != REPORT_FILE)
			watch_directory(check, file.path);
		else if (!wait_for_file(check, &file, last_watched))
			return;
	}
}

bool coherence_check_start(struct coherence_check *check, const struct command *command)
{
	check->command = command;
	check->barrier.deadline_ms =
		command->coherence_ms == 0 ? NEVER : now_ms() + (int64_t)command->coherence_ms;
	check->barrier.current_path = command->directory;
	if (!change_tracker_open(&check->tracker) || !worker_start(&check->worker, run_barrier, check))
		return false;
	worker_set_timeout(&check->worker, command->coherence_ms);
	return true;
}

static void track_changes(void *argument)
{
	struct coherence_check *check = argument;
	change_tracker_run(&check->tracker);
	check->newest_ctime_ns = change_tracker_report(&check->tracker, &check->barrier, &check->reports);
}

void coherence_check_start_tracking(struct coherence_check *check)
{
	worker_start(&check->worker, track_changes, check);
}

bool coherence_check_stop_tracking(struct coherence_check *check)
{
	if (check->worker.done_eventfd < 0)
		return false;
	check->barrier.current_path = check->command->directory;
	worker_set_timeout(&check->worker, check->command->coherence_ms);
	eventfd_write(check->tracker.stop_eventfd, 1);
	return true;
}
