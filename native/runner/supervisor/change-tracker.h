/*
 * Tracks which files a command changes, with inotify(7). The tracker watches the working directory, the
 * directories that the command's arguments name, and new directories below those.
 *
 * The tracker sees changes by any process on this node, but none by other nodes. It misses a file that is
 * changed through a hard link in an unwatched directory.
 */
#ifndef DSH_CHANGE_TRACKER_H
#define DSH_CHANGE_TRACKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "coherence-barrier.h"
#include "buffer.h"

/*
 * The limits of a tracker. Once a limit is reached, the tracker reports that a whole directory may have
 * changed, instead of reporting each path.
 */
enum {
	WATCHED_DIRECTORIES_MAX = 512,
	CHANGED_PATHS_MAX = 16384,
};

/* A directory with its inotify watch descriptor. */
struct watched_directory {
	int watch;
	char *path;
	/* True if too much has changed in the directory to report each path. */
	bool has_unlisted_changes;
};

/* The watched directories and the paths that have changed in them. */
struct change_tracker {
	/* The inotify(7) descriptor. */
	int inotify;
	/* An eventfd that becomes readable when tracking should stop. */
	int stop_eventfd;
	struct watched_directory directories[WATCHED_DIRECTORIES_MAX];
	size_t directory_count;
	/* The changed paths in order of first change, and the same paths as a tsearch(3) tree. */
	const char *changed[CHANGED_PATHS_MAX];
	size_t changed_count;
	void *changed_tree;
	/*
	 * The path that was created or written last. Its ctime is therefore the newest that the NFS server has
	 * set.
	 */
	const char *last_written;
	/* True if some directories could not be watched. */
	bool has_unwatched_directories;
};

/* Initializes a zeroed tracker. Returns false and sets errno on failure. */
bool change_tracker_open(struct change_tracker *tracker);
/* Watches a directory. Adding one twice is harmless. */
void change_tracker_watch(struct change_tracker *tracker, const char *directory);
/* Reads events until `stop_eventfd` becomes readable, and then drains the queue. */
void change_tracker_run(struct change_tracker *tracker);
/*
 * Appends a file report to `reports` for each changed path. A file report (file-report.h) is a snapshot of
 * the path's current attributes on the NFS server. Returns the newest ctime that the NFS server set for a
 * change, in nanoseconds since 1970, or 0 if unknown.
 */
uint64_t change_tracker_report(const struct change_tracker *tracker, struct barrier *barrier,
                               struct buffer *reports);

#endif
