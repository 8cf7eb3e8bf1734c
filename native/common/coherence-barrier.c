/* Revalidates an NFS client's cached attributes, and retries until a file reaches an expected state. */
#include "coherence-barrier.h"

#include <dirent.h>
#include <errno.h>
#include <linux/magic.h>
#include <poll.h>
#include <string.h>
#include <sys/vfs.h>

#include "clock.h"
#include "kernel-abi.h"

enum {
	PAUSE_MS_MIN = 1,
	PAUSE_MS_MAX = 100,
	/*
	 * How long barrier_wait waits before it calls touch_parent_directory. The delay is several times the
	 * resolution of an NFS server's timestamps, so that the touch gives the directory a different
	 * timestamp.
	 */
	TOUCH_AFTER_MS = 40,
};

static void fill_report(struct file_report *report, const char *path, const struct statx *status)
{
	*report = (struct file_report){
		.kind = S_ISDIR(status->stx_mode) ? REPORT_DIRECTORY : REPORT_FILE,
		.bytes = status->stx_size,
		.mtime_ns = to_report_ns(status->stx_mtime.tv_sec, status->stx_mtime.tv_nsec),
		.ctime_ns = to_report_ns(status->stx_ctime.tv_sec, status->stx_ctime.tv_nsec),
		.inode = status->stx_ino,
		.path = path,
		.path_length = strlen(path),
	};
}

/*
 * Fills in `report` for a missing file. The report gets the parent directory's ctime. If another node finds a
 * file at this path with a later ctime, it knows that the file was created after the report.
 */
static void report_absence(struct file_report *report, const char *path)
{
	char parent[REPORT_PATH_BYTES_MAX + 1];
	struct statx status;
	*report = (struct file_report){.path = path, .path_length = strlen(path)};
	if (parent_directory(path, parent) && statx(AT_FDCWD, parent, 0, STATX_CTIME, &status) == 0)
		report->ctime_ns = to_report_ns(status.stx_ctime.tv_sec, status.stx_ctime.tv_nsec);
}

static void stat_into_report(const char *path, int flags, struct file_report *report)
{
	struct statx status;
	if (statx(AT_FDCWD, path, flags, STATX_BASIC_STATS, &status) == 0)
		fill_report(report, path, &status);
	else if (errno == EACCES || errno == EPERM || errno == ELOOP)
		/* The command cannot access the file either, so a stale version does no harm. */
		*report = (struct file_report){.kind = REPORT_UNKNOWN, .path = path};
	else
		/* This includes ESTALE, which means that the file was replaced or removed. */
		report_absence(report, path);
}

void barrier_revalidate(struct barrier *barrier, const char *path, int flags, struct file_report *report)
{
	barrier->current_path = path;
	stat_into_report(path, AT_STATX_FORCE_SYNC | flags, report);
}

void barrier_revalidate_from_root(struct barrier *barrier, const char *path, struct file_report *report)
{
	char prefix[REPORT_PATH_BYTES_MAX + 1];
	size_t length = strlen(path);
	if (path[0] != '/')
		stat_into_report(".", AT_STATX_FORCE_SYNC, report);
	for (size_t end = 1; end < length && length < sizeof prefix; end += 1) {
		if (path[end] != '/')
			continue;
		memcpy(prefix, path, end);
		prefix[end] = '\0';
		stat_into_report(prefix, AT_STATX_FORCE_SYNC, report);
	}
	barrier_revalidate(barrier, path, AT_SYMLINK_NOFOLLOW, report);
}

bool parent_directory(const char *path, char parent[REPORT_PATH_BYTES_MAX + 1])
{
	const char *slash = strrchr(path, '/');
	size_t length = slash == NULL ? 1 : slash == path ? 1 : (size_t)(slash - path);
	if (length > REPORT_PATH_BYTES_MAX)
		return false;
	memcpy(parent, slash == NULL ? "." : path, length);
	parent[length] = '\0';
	return true;
}

/*
 * Returns whether `seen` is the expected state or a later one. It relies on ctime, which the NFS server sets at
 * every change and no program can set back.
 */
static bool is_up_to_date(const struct file_report *expected, const struct file_report *seen)
{
	if (seen->kind == REPORT_UNKNOWN)
		return true;
	if (expected->kind == REPORT_DIRECTORY)
		return seen->kind == REPORT_DIRECTORY;
	if (expected->kind == REPORT_ABSENT)
		return seen->kind == REPORT_ABSENT || seen->ctime_ns > expected->ctime_ns;
	if (seen->kind == REPORT_ABSENT)
		return false;
	return (seen->bytes == expected->bytes && seen->mtime_ns == expected->mtime_ns) ||
	       seen->ctime_ns > expected->ctime_ns;
}

/*
 * Returns whether attributes that may come from the NFS client's cache are up to date. Unlike is_up_to_date,
 * this function treats a ctime that is older than expected as stale, because a change of permissions or links
 * alters only ctime. is_up_to_date checks attributes that are fresh from the server, and tolerates an older
 * ctime because some filesystems synthesize ctime.
 */
static bool is_cache_up_to_date(const struct file_report *expected, const struct file_report *seen)
{
	bool is_older = seen->kind == REPORT_FILE && seen->ctime_ns < expected->ctime_ns;
	return !is_older && is_up_to_date(expected, seen);
}

/*
 * Touches the parent directory of `path`, or its nearest existing ancestor, so that the NFS client discards its
 * cached lookups in that directory. Returns false if the touch is not permitted. Also returns false, without
 * touching anything, if the filesystem is not NFS.
 */
static bool touch_parent_directory(const char *path)
{
	char directory[REPORT_PATH_BYTES_MAX + 1];
	struct statfs status;
	if (!parent_directory(path, directory))
		return false;
	while (statfs(directory, &status) < 0) {
		char *slash = strrchr(directory, '/');
		if (slash == NULL || slash == directory)
			return false;
		*slash = '\0';
	}
	return status.f_type == NFS_SUPER_MAGIC && utimensat(AT_FDCWD, directory, NULL, 0) == 0;
}

/* Revalidates only the file and its parent directory, which is usually enough. */
static void revalidate_with_parent(const char *path, struct file_report *seen)
{
	char parent[REPORT_PATH_BYTES_MAX + 1];
	if (parent_directory(path, parent))
		stat_into_report(parent, AT_STATX_FORCE_SYNC, seen);
	stat_into_report(path, AT_STATX_FORCE_SYNC | AT_SYMLINK_NOFOLLOW, seen);
}

bool barrier_wait(struct barrier *barrier, const struct file_report *expected, struct file_report *seen)
{
	int64_t earliest_touch_ms = now_ms() + TOUCH_AFTER_MS;
	int pause_ms = PAUSE_MS_MIN;
	barrier->current_path = expected->path;
	/* A directory may be named through a symbolic link, as in a shell's $PWD. */
	stat_into_report(expected->path, expected->kind == REPORT_DIRECTORY ? 0 : AT_SYMLINK_NOFOLLOW, seen);
	if (is_cache_up_to_date(expected, seen))
		return true;
	revalidate_with_parent(expected->path, seen);
	while (!is_up_to_date(expected, seen)) {
		barrier_revalidate_from_root(barrier, expected->path, seen);
		if (is_up_to_date(expected, seen))
			break;
		if (now_ms() >= barrier->deadline_ms)
			return false;
		poll(NULL, 0, min_timeout_ms(pause_ms, ms_until(barrier->deadline_ms)));
		pause_ms = pause_ms * 2 < PAUSE_MS_MAX ? pause_ms * 2 : PAUSE_MS_MAX;
		if (now_ms() < earliest_touch_ms || !touch_parent_directory(expected->path))
			continue;
		/*
		 * After the touch, this node sees the NFS server's state. If that state still differs, the file
		 * was changed again after the report, so there is nothing left to wait for.
		 */
		barrier_revalidate_from_root(barrier, expected->path, seen);
		break;
	}
	return true;
}

void barrier_revalidate_entries(struct barrier *barrier, const char *directory)
{
	struct file_report report;
	struct dirent *entry;
	barrier_revalidate_from_root(barrier, directory, &report);
	DIR *listing = opendir(directory);
	if (listing == NULL)
		return;
	while ((entry = readdir(listing)) != NULL) {
		struct statx status;
		statx(dirfd(listing), entry->d_name, AT_STATX_FORCE_SYNC | AT_SYMLINK_NOFOLLOW,
		      STATX_BASIC_STATS, &status);
	}
	closedir(listing);
}
