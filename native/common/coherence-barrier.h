/*
 * Makes this node see changes that another node made to shared files.
 *
 * An NFS client trusts its cache for a while. It believes for 30 s that a name does not exist, and
 * for 3 to 60 s in a file's size and times. Asking the server about the directory and then about
 * the file ends that at once. statx(2) with AT_STATX_FORCE_SYNC is one GETATTR, whatever the size
 * of the directory. If the directory has changed, the client then looks up its names anew.
 *
 * This much is always done. Then size and mtime are compared. If they differ, the server is asked
 * again until a deadline.
 *
 * In one case asking does not help. A server without a change counter tells versions of a directory
 * apart by the time of the last change. That may have a resolution of 10 ms. So after a while the
 * directory is touched, which certainly gives it a new version. What the NFS client reports after
 * that is the state on the server.
 */
#ifndef DSH_BARRIER_H
#define DSH_BARRIER_H

#include <stdbool.h>
#include <stdint.h>

#include "file-report.h"

struct barrier {
	/* NEVER: no deadline. */
	int64_t deadline_ms;
	/* The path that the file system is being asked about. Another thread shows it to the user. */
	const char *_Atomic awaited;
};

/* Asks the server about a path and fills in `report`. A symbolic link is reported as a file. */
void barrier_ask(struct barrier *barrier, const char *path, struct file_report *report);
/* The same, but follows a symbolic link. */
void barrier_ask_directory(struct barrier *barrier, const char *path, struct file_report *report);
/* Asks about each directory on the path, from the root down, and then about the path itself. */
void barrier_ask_all(struct barrier *barrier, const char *path, struct file_report *report);
/*
 * Waits until this node sees `expected`, whose path ends in NUL, or a later state. Returns false if
 * the deadline has passed; `seen` is then what is there instead.
 */
bool barrier_await(struct barrier *barrier, const struct file_report *expected, struct file_report *seen);
/* Asks about each entry of a directory, because any of them may have changed. */
void barrier_ask_within(struct barrier *barrier, const char *directory);

/* The directory that contains a path, "." if the path has no slash. False if it is too long. */
bool parent_directory(const char *path, char parent[REPORT_PATH_BYTES_MAX + 1]);

#endif
