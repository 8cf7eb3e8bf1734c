/*
 * Collects changed paths from inotify events. After the command, writes a file report (a snapshot of the file's
 * attributes) for each path.
 */
#include "change-tracker.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <search.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "memory.h"

enum {
	EVENT_BUFFER_BYTES = 65536,
	WATCH_MASK = IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_MODIFY | IN_CLOSE_WRITE |
	             IN_ATTRIB | IN_ONLYDIR,
};

/* The prefix that an NFS client gives to a file that is removed while open (a "silly rename"). */
static const char silly_rename_prefix[] = ".nfs";

bool change_tracker_open(struct change_tracker *tracker)
{
	tracker->inotify = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	if (tracker->inotify < 0)
		return false;
	tracker->stop_eventfd = eventfd(0, EFD_CLOEXEC);
	return tracker->stop_eventfd >= 0;
}

static struct watched_directory *find_directory(struct change_tracker *tracker, int watch)
{
	for (size_t i = 0; i < tracker->directory_count; i += 1)
		if (tracker->directories[i].watch == watch)
			return &tracker->directories[i];
	return NULL;
}

void change_tracker_watch(struct change_tracker *tracker, const char *directory)
{
	if (tracker->directory_count == WATCHED_DIRECTORIES_MAX) {
		tracker->has_unwatched_directories = true;
		return;
	}
	int watch = inotify_add_watch(tracker->inotify, directory, WATCH_MASK);
	if (watch < 0) {
		/*
		 * ENOSPC means that the user has no watches left. After any other error, the directory no
		 * longer exists and needs no watch.
		 */
		tracker->has_unwatched_directories = tracker->has_unwatched_directories || errno == ENOSPC;
		return;
	}
	struct watched_directory *entry = find_directory(tracker, watch);
	if (entry == NULL) {
		entry = &tracker->directories[tracker->directory_count++];
		entry->watch = watch;
	}
	/* Use the newer path, because the directory may have been renamed. */
	free(entry->path);
	entry->path = copy_string(directory);
}

static int compare_paths(const void *left, const void *right)
{
	return strcmp(left, right);
}

/* Adds a path to the set of changes. Returns the stored copy, or NULL if memory is exhausted. */
static const char *add_changed_path(struct change_tracker *tracker, const char *path)
{
	char *copy = copy_string(path);
	const char *const *stored = tsearch(copy, &tracker->changed_tree, compare_paths);
	if (stored == NULL || *stored != copy)
		free(copy);
	else
		tracker->changed[tracker->changed_count++] = copy;
	return stored == NULL ? NULL : *stored;
}

static void watch_new_directory(struct change_tracker *tracker, const char *directory);

/* Records a changed path. Returns the stored copy, or NULL if it was not recorded. */
static const char *record_change(struct change_tracker *tracker, struct watched_directory *directory,
                                 const char *name, bool is_new_directory)
{
	/*
	 * The buffer is static, because this function recurses into new directories and musl's threads have
	 * only 128 KiB of stack.
	 */
	static char path[REPORT_PATH_BYTES_MAX + 1];
	bool is_working_directory = strcmp(directory->path, ".") == 0;
	int length = snprintf(path, sizeof path, "%s%s%s", is_working_directory ? "" : directory->path,
	                      is_working_directory ? "" : "/", name);
	if (strncmp(name, silly_rename_prefix, sizeof silly_rename_prefix - 1) == 0)
		return NULL;
	bool fits = length < (int)sizeof path && tracker->changed_count < CHANGED_PATHS_MAX;
	const char *stored = fits ? add_changed_path(tracker, path) : NULL;
	if (stored == NULL)
		directory->has_unlisted_changes = true;
	else if (is_new_directory)
		watch_new_directory(tracker, stored);
	return stored;
}

/* Recursively watches a new directory, and records what was created in it before the watch was added. */
static void watch_new_directory(struct change_tracker *tracker, const char *directory)
{
	size_t new_index = tracker->directory_count;
	struct dirent *entry;
	change_tracker_watch(tracker, directory);
	DIR *listing = opendir(directory);
	if (listing == NULL)
		return;
	struct watched_directory new_directory = {.path = (char *)directory};
	while ((entry = readdir(listing)) != NULL) {
		struct stat status;
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		bool is_directory =
			fstatat(dirfd(listing), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
			S_ISDIR(status.st_mode);
		record_change(tracker, &new_directory, entry->d_name, is_directory);
	}
	if (new_directory.has_unlisted_changes && new_index < tracker->directory_count)
		tracker->directories[new_index].has_unlisted_changes = true;
	tracker->has_unwatched_directories =
		tracker->has_unwatched_directories || new_directory.has_unlisted_changes;
	closedir(listing);
}

static void on_event(struct change_tracker *tracker, const struct inotify_event *event)
{
	static const uint32_t creation_mask = IN_CREATE | IN_MOVED_TO;
	if (event->mask & IN_Q_OVERFLOW) {
		for (size_t i = 0; i < tracker->directory_count; i += 1)
			tracker->directories[i].has_unlisted_changes = true;
		return;
	}
	struct watched_directory *directory = find_directory(tracker, event->wd);
	if (directory == NULL || event->len == 0)
		return;
	const char *path = record_change(tracker, directory, event->name,
	                                 (event->mask & IN_ISDIR) != 0 && (event->mask & creation_mask) != 0);
	/*
	 * IN_CLOSE_WRITE does not count as a write, because a file that was merely opened for writing retains
	 * its timestamps.
	 */
	if (path != NULL && (event->mask & (IN_CREATE | IN_MODIFY)) != 0)
		tracker->last_written = path;
}

static void read_events(struct change_tracker *tracker)
{
	_Alignas(struct inotify_event) static char bytes[EVENT_BUFFER_BYTES];
	ssize_t length;
	while ((length = read(tracker->inotify, bytes, sizeof bytes)) > 0) {
		const struct inotify_event *event;
		for (char *at = bytes; at < bytes + length; at += sizeof *event + event->len) {
			event = (const struct inotify_event *)(const void *)at;
			on_event(tracker, event);
		}
	}
}

void change_tracker_run(struct change_tracker *tracker)
{
	struct pollfd watched[] = {
		{.fd = tracker->inotify, .events = POLLIN},
		{.fd = tracker->stop_eventfd, .events = POLLIN},
	};
	while (!watched[1].revents) {
		if (poll(watched, 2, -1) < 0 && errno != EINTR)
			return;
		read_events(tracker);
	}
}

uint64_t change_tracker_report(const struct change_tracker *tracker, struct barrier *barrier,
                               struct buffer *reports)
{
	uint64_t newest_ctime_ns = 0;
	for (size_t i = 0; i < tracker->changed_count; i += 1) {
		const char *path = tracker->changed[i];
		struct file_report report;
		barrier_revalidate(barrier, path, AT_SYMLINK_NOFOLLOW, &report);
		if (report.kind == REPORT_UNKNOWN)
			continue;
		write_report(reports, &report);
		if (path == tracker->last_written && report.kind != REPORT_ABSENT)
			newest_ctime_ns = report.ctime_ns;
	}
	for (size_t i = 0; i < tracker->directory_count; i += 1) {
		const struct watched_directory *directory = &tracker->directories[i];
		struct file_report report = {
			.kind = REPORT_SUBTREE_CHANGED,
			.path = directory->path,
			.path_length = strlen(directory->path),
		};
		if (directory->has_unlisted_changes || (tracker->has_unwatched_directories && i == 0))
			write_report(reports, &report);
	}
	return newest_ctime_ns;
}
