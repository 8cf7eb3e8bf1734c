/*
 * The coherence barrier, which makes this node see changes that another node made to a shared filesystem.
 *
 * An NFS client trusts its cache for a while: negative lookups for 30 s, and a file's size and times for 3 to
 * 60 s. Revalidating the directory and then the file refreshes both caches immediately. To revalidate, the
 * barrier calls statx(2) with AT_STATX_FORCE_SYNC, which costs one GETATTR request, whatever the size of the
 * directory. If the directory has changed, the NFS client then repeats its lookups.
 *
 * After revalidating, the barrier compares the file's size and mtime with the values that the other node
 * reported. While they differ, it queries the NFS server again, until a deadline.
 *
 * Revalidation is not enough in one case. An NFS server without a change counter distinguishes versions of a
 * directory by the time of the last change. That time may have a resolution of 10 ms, so two quick changes can
 * look like one. After a short wait, the barrier therefore touches the directory, which forces a new version.
 * From then on, the NFS client reports the NFS server's state.
 *
 * See nfs(5), "Data and metadata coherence".
 */
#ifndef DSH_COHERENCE_BARRIER_H
#define DSH_COHERENCE_BARRIER_H

#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>

#include "file-report.h"

/* The state of one barrier. */
struct barrier {
	/* When barrier_wait gives up, on the clock of now_ms. NEVER for no deadline. */
	int64_t deadline_ms;
	/* The path that is being revalidated. Another thread reads it to tell the user about a long wait. */
	const char *_Atomic current_path;
};

/*
 * Fetches the attributes of `path` into `report`, bypassing the NFS client's cache. `flags` is 0 or
 * AT_SYMLINK_NOFOLLOW.
 */
void barrier_revalidate(struct barrier *barrier, const char *path, int flags, struct file_report *report);
/* Revalidates each directory in `path`, starting with the first component, and then `path` itself. */
void barrier_revalidate_from_root(struct barrier *barrier, const char *path, struct file_report *report);
/*
 * Waits until this node sees the state `expected` or a later one. `expected->path` must be NUL-terminated.
 * Returns false if the deadline passes first; `seen` then holds the state that was found instead.
 */
bool barrier_wait(struct barrier *barrier, const struct file_report *expected, struct file_report *seen);
/* Revalidates every entry of a directory. Use it when any of them may have changed. */
void barrier_revalidate_entries(struct barrier *barrier, const char *directory);

/*
 * Writes the directory that contains `path` to `parent`, or "." if `path` has no slash. Returns false if the
 * result is too long.
 */
bool parent_directory(const char *path, char parent[REPORT_PATH_BYTES_MAX + 1]);

#endif
