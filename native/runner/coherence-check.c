#include "coherence-check.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"

/* A missing directory is perhaps not shared at all, so report it soon. */
enum { DIRECTORY_MS = 200 };

static void fail(struct file_check *check, const struct file_report *expected, const struct file_report *seen)
{
	char wanted[DESCRIPTION_BYTES], found[DESCRIPTION_BYTES];
	describe_report(expected, wanted);
	describe_report(seen, found);
	failure_set(&check->failure, FAILURE_INCOHERENT,
	            "%s is not the same there as here: expected %s, found %s, after %.1f s "
	            "(--coherence-timeout)",
	            expected->path, wanted, found, (double)check->command->coherence_ms / 1000);
}

static bool is_right_directory(const struct command *command, const struct file_report *seen)
{
	return seen->kind == REPORT_DIRECTORY &&
	       (command->directory_inode == 0 || seen->inode == command->directory_inode);
}

/*
 * Makes this node see the command's directory, which may be new, or may have replaced another one
 * of the same name. If it stays missing or different, the launch refuses it.
 */
static void refresh_directory(struct file_check *check)
{
	const struct command *command = check->command;
	struct file_report seen;
	barrier_ask_directory(&check->barrier, command->directory, &seen);
	if (is_right_directory(command, &seen))
		return;
	struct barrier brief = {.deadline_ms = now_ms() + DIRECTORY_MS};
	struct file_report expected = {.kind = REPORT_DIRECTORY, .path = command->directory};
	barrier_ask_all(&check->barrier, command->directory, &seen);
	barrier_await(&brief, &expected, &seen);
}

static void observe(struct file_check *check, const char *directory)
{
	struct file_report seen;
	barrier_ask_directory(&check->barrier, directory, &seen);
	if (seen.kind == REPORT_ABSENT)
		barrier_ask_all(&check->barrier, directory, &seen);
	observer_add(&check->observer, directory);
}

/*
 * Waits for a file, and observes its directory. Most files are in the current directory or in that
 * of the previous file, which are observed already.
 */
static bool settle_file(struct file_check *check, const struct file_report *file,
                        char directory[REPORT_PATH_BYTES_MAX + 1])
{
	char parent[REPORT_PATH_BYTES_MAX + 1];
	struct file_report seen;
	if (parent_directory(file->path, parent) && strcmp(parent, directory) != 0 &&
	    strcmp(parent, ".") != 0) {
		observe(check, parent);
		strcpy(directory, parent);
	}
	return barrier_await(&check->barrier, file, &seen) || (fail(check, file, &seen), false);
}

static void settle(void *argument)
{
	struct file_check *check = argument;
	const struct command *command = check->command;
	char directory[REPORT_PATH_BYTES_MAX + 1] = "";
	refresh_directory(check);
	/* Paths are relative to the directory. If it is missing, the launch reports that. */
	if (chdir(command->directory) < 0) {
		check->is_settled = true;
		return;
	}
	observe(check, ".");
	for (size_t i = 0; i < command->known_file_count; i += 1) {
		const struct file_report *file = &command->known_files[i];
		if (file->kind != REPORT_FILE)
			observe(check, file->path);
		else if (!settle_file(check, file, directory))
			return;
	}
	check->is_settled = true;
}

static void begin_barrier(struct file_check *check)
{
	uint64_t limit_ms = check->command->coherence_ms;
	check->barrier.deadline_ms = limit_ms == 0 ? NEVER : now_ms() + (int64_t)limit_ms;
	check->barrier.awaited = check->command->directory;
}

bool file_check_open(struct file_check *check, const struct command *command)
{
	check->command = command;
	begin_barrier(check);
	if (!observer_open(&check->observer) || !worker_start(&check->worker, settle, check))
		return false;
	worker_await(&check->worker, command->coherence_ms);
	return true;
}

static void look_at_files(void *argument)
{
	struct file_check *check = argument;
	observer_run(&check->observer);
	check->stamp_ns = observer_report(&check->observer, &check->barrier, &check->reports);
}

void file_check_observe(struct file_check *check)
{
	worker_start(&check->worker, look_at_files, check);
}

bool file_check_collect(struct file_check *check)
{
	static const uint64_t one = 1;
	if (check->worker.done < 0)
		return false;
	begin_barrier(check);
	worker_await(&check->worker, check->command->coherence_ms);
	while (write(check->observer.stop, &one, sizeof one) < 0 && errno == EINTR)
		continue;
	return true;
}
